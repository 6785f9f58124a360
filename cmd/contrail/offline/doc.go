// Package offline implements "contrail config", "log" and "engine", which work on the files of this machine and connect to no
// cluster.
package offline
