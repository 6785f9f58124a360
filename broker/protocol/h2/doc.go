// Package h2 is a gRPC server that works directly on HTTP/2 frames (RFC 9113). Services register with it as
// they do with grpc-go's server, but frequent calls can be served without a goroutine per call.
//
// A Conn is a client connection, and a Stream is one call on it. The connection's read goroutine
// first offers each single-message request to a Direct handler. The response to such a direct call
// is written by whichever goroutine produces the result. All other calls run as in grpc-go, on
// their own goroutine, with a context that carries the metadata and the peer's address.
//
// The server guarantees the following:
//
//   - All responses that are ready after one read are sent in one write. Only the ack of a frequent
//     PING may be delayed, by up to 10 ms, to share a write with the next response.
//   - No response waits for another stream's flow-control window.
//   - Memory is allocated as bytes arrive, never for a length that the peer merely announces.
//   - Unsent responses, partial messages, headers and concurrent calls are limited, and count toward
//     Options.Memory. At a limit, the server stops reading from the connection, or rejects the call
//     with an error that names the limit.
//   - A handler's context is canceled when its stream ends, for any reason.
//   - A stream error ends only that stream. Any other error closes the connection with a GOAWAY
//     frame that describes it.
//
// Each connection has a read goroutine. It has a write goroutine only while the socket's buffer is
// full, or for each write if it uses TLS. One more goroutine checks for idle and stalled connections.
package h2
