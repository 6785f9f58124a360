// Package node implements a Contrail server process. It starts and connects the name server, the
// broker groups, the trail, the console and alerting, and stops them in reverse order.
//
// State that all nodes share, the topology and the users, is stored in the log of the first broker
// group, called the meta group. See package cluster.
package node
