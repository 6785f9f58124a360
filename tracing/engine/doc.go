// Package engine runs the embedded ClickHouse. It loads libchdb in a child process of the same binary and
// serves ClickHouse's HTTP interface on Unix sockets, so an unmodified client can use it like a server.
//
// The parent runs a supervisor, which starts the child, pings it, and restarts it if it exits or
// hangs. The broker's process never loads the library, so a failure of the engine affects the trail
// but not messages.
//
// In the child, a front end translates each HTTP request into library calls on a session: a chDB
// connection, which runs one statement at a time, together with its settings. A request's settings
// apply to that request only. A truncated request body is never treated as complete, and success is
// reported only after the engine has reported it.
//
// Writers may hold rows back until a query needs them. Each writer keeps a long-poll request open
// (see [Readers]). A query completes those requests and waits until the writers have flushed. A
// query with [ReadersHeader] is exempt from this wait.
//
// The supervisor is locked to one OS thread, and its goroutines end with Close. In the child, each
// running statement occupies an OS thread. DESIGN.md explains the design.
package engine
