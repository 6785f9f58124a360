// Package socket reads and writes TCP sockets with raw system calls that bypass the Go scheduler.
//
// The runtime's sockets are non-blocking, but package net treats every call as if it might block.
// That wakes the runtime's monitor thread, which then polls every 20 µs and hands the caller's P to
// another thread. Waiting, deadlines and Close are still handled by package net
// (docs/adr/0016-small-costs-of-each-message.md).
//
// The package also keeps connections from taking the process's last file descriptors, and reports when those or the
// ephemeral ports have run out. It has no goroutines, only a timer for each connection in the reserve.
package socket
