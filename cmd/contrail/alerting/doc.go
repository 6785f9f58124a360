// Package alerting implements "contrail alerts", which lists alerts and manages their rules, receivers and silences.
package alerting
