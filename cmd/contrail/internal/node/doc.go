// Package node assembles a Contrail server process. It builds the parts from the settings, starts them in order, and stops them in
// reverse. Read node.go first; each other file fills in the options of some parts.
//
// Behavior belongs to the parts: the cluster's in broker/cluster, the trail's in tracing/wiring, diagnosis in diagnostics/live,
// alerting in alerts/source, and the console's in ui/backend. No part knows the node.
package node
