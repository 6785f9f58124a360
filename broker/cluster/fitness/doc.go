// Package fitness notices that a node runs but cannot work, and takes it out of the clients' way (ADR 44).
//
// A Judge decides from one Sample a second, and does no I/O. One goroutine probes the disk, and may hang. Another never touches the disk:
// it takes the samples and publishes the verdict. Package plan then moves the leadership to a fitter node, and the node's replicas leave
// the routes while another node leads. Neither step can leave a broker group without a leader or a route, so it is safe for all nodes to
// be unfit at once.
//
// watch.go samples the node, and judge.go decides (ADR 44). broker/replica/shard/halt.go notices a replica that has halted, and
// broker/base/socket/listener.go keeps file descriptors in reserve.
package fitness
