// Package h2 is a gRPC server on HTTP/2 frames (RFC 9113). Services register with it as with grpc-go's server; hot
// calls can be answered without a goroutine of their own.
//
// Words: a Conn is a client's connection, a Stream one call on it. The connection's reader offers each unary call to
// its Direct handler first. A direct call is answered by the goroutine that has the result. Other calls run as in
// grpc-go: a goroutine each, with a context, metadata and the peer's address.
//
// Invariants:
//   - All answers that are ready when a read has been handled are sent with one write. Only the ack of a frequent
//     PING may wait for the next answer, for 10 ms at most.
//   - No answer waits for another stream's flow-control window.
//   - An announced length allocates nothing; memory grows only as bytes arrive.
//   - Unsent answers, unfinished messages, headers and calls have limits. Beyond them the server stops reading the
//     connection, or refuses the call with a text that names the limit.
//   - A handler's context ends with its stream, whatever ended it.
//   - An error of one stream ends that stream. Any other error ends the connection, with a GOAWAY that names it.
//
// Goroutines: a reader for each connection, a writer while the socket takes less than there is (and for TLS), one for
// each call that is not direct, and one that checks idle connections.
//
// Files: frame.go (frames as bytes), server.go (services, connections, shutdown), conn.go (reader), header.go (request
// headers), stream.go (incoming messages), write.go (answers and flow control), ping.go, call.go (handlers as in
// grpc-go).
package h2
