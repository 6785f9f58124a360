// Package socket reads and writes TCP sockets with raw system calls that bypass the Go scheduler.
//
// The runtime's sockets are non-blocking, but package net treats every call as if it might block.
// That wakes the runtime's monitor thread, which then polls every 20 µs and hands the caller's P to
// another thread. Waiting, deadlines and Close are still handled by package net
// (docs/adr/0016-small-costs-of-each-message.md).
package socket
