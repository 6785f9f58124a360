// Command contrail-bench produces the manual's performance figures. It is a separate module, so that the clients of other
// brokers stay out of the product.
//
// The steady command runs one node for an hour at a fixed rate, with traffic that resembles an application's. The table
// command compares Contrail at full load with other brokers, which are called peers. The everyday command measures
// queries about the demo's traffic, and the questions command times them on a large trail. The company command
// measures a wide cluster with little traffic, and the dev command what contrail dev adds to a test run.
// The send command is the table's producer alone, for the benchmarks in test/features.
//
// Steal is the CPU time that the hypervisor withheld from this machine.
package main
