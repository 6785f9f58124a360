// Package clusters implements "contrail cluster" and "contrail site", which show and change the nodes, broker groups and
// replicas of a cluster, and switch between a cluster and its standby.
package clusters
