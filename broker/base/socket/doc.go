// Package socket reads and writes TCP sockets without announcing each system call to the Go scheduler.
//
// The runtime's sockets are non-blocking, but package net treats every call on them as one that may block. That wakes
// the runtime's monitor thread, which then polls every 20 µs and hands the caller's processor to another thread.
// Waiting, deadlines and Close remain the work of package net (docs/adr/0016-small-costs-of-each-message.md).
package socket
