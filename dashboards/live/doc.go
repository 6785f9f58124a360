// Package live proves rules and dashboards on the real thing: a node with the demo's traffic, Prometheus that scrapes
// it with the configuration and the rules that are shipped, Alertmanager behind it, and a webhook that gets what
// somebody at 3 a.m. would get.
//
// It holds tests only. Debian's packages prometheus and prometheus-alertmanager must be there: test/scripts/prepare.sh
// installs them.
package live
