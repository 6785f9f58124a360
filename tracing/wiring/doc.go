// Package wiring attaches the trail to a running node: it feeds the trail from the node's broker groups, and connects the trail's
// replicas on different nodes.
package wiring
