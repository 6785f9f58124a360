// Package migration implements "contrail import" and "contrail migrate", which move settings and traffic from Apache RocketMQ.
// Neither changes a cluster without --yes.
package migration
