// Package serve implements "contrail serve" and "contrail dev", the only commands that run a node. It reads their flags and
// signals, and leaves all goroutines to the node.
package serve
