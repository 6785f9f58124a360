// Command contrail-bench measures the CPU time per message, the throughput and the latencies of Contrail, and compares
// them with those of other brokers in the same run. It is a separate module, so that the clients of those brokers stay
// out of the product.
//
// The table command measures whole systems with default settings. The other commands isolate one cost each.
//
// A target is a server with its process IDs, and a peer is a target other than Contrail. A window is one measured
// period. Because a machine's speed drifts, targets take turns (A, B, A, B) and ratios are computed pair by pair. Steal
// is the CPU time that the hypervisor withheld from this machine.
package main
