// Package source runs the alert engine on a node. It supplies the engine with the node's measurements, the other nodes' reports and
// the evidence for an alert, and connects the nodes to the alert coordinator.
//
// The engine's goroutine calls the methods of engine.Source. All others are safe for concurrent use.
package source
