// Package change takes the steps that package plan chooses (ADR 45). An Executor observes its node, asks the planner, and does one
// step through the Host, which is a real node (package member) or a simulated one. It decides nothing itself.
//
// The package starts no goroutines and reads no clock. The host calls Reconcile from one goroutine and Balance from another, because
// a step of the first may wait for seconds. Handle runs on the goroutines of requests. The simulator runs all of these as coroutines
// of one thread, so nothing here may block except in a method of the Host or of a Replica.
package change
