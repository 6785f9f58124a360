// Package memory keeps a node within its memory budget (ADR 29).
//
// [Available] finds out how much memory the process may use. [Limits] divides the broker's part of it into accounts,
// one for each kind of data that clients can make the broker hold. The code that holds such data adds its real size to
// an account, including spare capacity and the fixed cost of a request, and asks the account before it accepts more.
// [Govern] tunes the garbage collector and measures the heap as a whole, in a goroutine of its own.
//
// Everything is safe for concurrent use.
package memory
