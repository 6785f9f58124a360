// Package admin asks brokers as an operator does: commands and the console share it.
//
// Words: a Client asks the cluster by the address of any member. A Refusal is an answer that is no success, with its
// code.
//
// Goroutines: none. Asking is set before anything is asked.
package admin
