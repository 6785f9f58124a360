// Package fitness notices that a node runs but cannot work, and takes it out of the clients' way (ADR 44).
//
// A Judge decides from one Sample a second, and does no I/O. The goroutine of Watch takes the samples and applies the verdict: the
// node's replicas lead only if no other can, and leave the routes while another node leads. Neither step can leave a broker group
// without a leader or a route, so it is safe for all nodes to be unfit at once.
package fitness
