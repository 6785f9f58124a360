// Package cluster decides when a stopping node may go, and which node should take over its broker groups.
package cluster
