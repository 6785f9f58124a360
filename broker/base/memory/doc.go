// Package memory keeps a node within its memory budget (ADR 29).
//
// [Available] determines how much memory the process may use. [Limits] divides the broker's share into accounts, one
// for each kind of data that clients can make the broker hold. Code that holds such data charges its real size to an
// account, including spare capacity and the fixed cost of a request, and checks the account before accepting more.
// [Govern] runs in a separate goroutine, where it tunes the garbage collector and measures the whole heap.
//
// Everything is safe for concurrent use.
package memory
