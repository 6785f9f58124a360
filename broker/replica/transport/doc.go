// Package transport connects the nodes of a cluster. It carries the raft messages of all broker groups, and
// other peer messages such as snapshot data, over one TCP connection per direction. It also provides
// streams, which are separate connections to the same port with a caller-defined protocol.
//
// The node that dials a connection sends on it, and the accepting node writes only pongs. Each peer
// has two bounded queues, called lanes. Raft messages have priority: peer messages are written only
// when the raft lane is empty.
//
// # Delivery
//
// Send and PeerMessage never block. A message that does not fit in its lane is dropped and counted,
// and Send reports it through Options.Unreachable so that raft retransmits. A group's messages
// arrive in order within a connection, and a node's new connection is not read until its old one
// has stopped. When a connection ends, its queued messages are dropped, and every group that used
// it is notified.
//
// A connection is closed if a frame is malformed or fails its checksum, or if nothing is received
// for Silence. The memory for incoming frames is bounded across all connections. Streams are
// limited per node and direction, do not count toward the connection limit, and are closed after
// StreamIdle without traffic.
//
// # Security
//
// In the handshake, both sides prove that they have the cluster key, and each checks the other's
// node ID and incarnation. While the key is rotated, each side proves its own key and accepts either
// of two. The proofs are bound to the TLS session, which protects the data that follows.
// Options.AllowPlaintext admits only a peer that proves in the handshake that it has no TLS.
//
// # Concurrency
//
// One goroutine accepts connections, and one reads each accepted connection. Each peer has a
// goroutine that dials and writes, and one that reads pongs. A sender writes a short message
// directly to the socket if nothing else is queued, because that is cheaper than waking the writer.
//
// Callbacks can run on any of these goroutines, and Unreachable also inside Send. None may block,
// except Stream. Message is never called concurrently for the same sending node.
package transport
