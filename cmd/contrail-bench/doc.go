// Command contrail-bench benchmarks any broker that speaks RocketMQ's protocols. It reports the server's CPU time per
// message, the throughput and the latencies, and compares them with a floor and with other brokers in the same run.
//
// A target is a server with its process ID. A floor is a server in this program that does only the unavoidable work:
// it reads frames, parses headers, appends with group commit and responds. A window is one measured period. Because a
// machine's speed drifts, targets take turns (A, B, A, B) and ratios are computed pair by pair. Steal is the CPU time
// that the hypervisor withheld from this machine.
package main
