// Package traffic builds the traffic map: which producers send to which topics, which consumer groups read them, and
// to which topics those groups send in turn.
//
// A [Node] is a producer, a topic or a consumer group, and a [Line] is a flow of messages between two nodes. The
// broker records the lines from producers and to groups. A line from a group to a topic is inferred, and its [Proof]
// says how. It is proven if sent messages carry the trace context of messages that the same process consumed earlier.
// It is only likely if a process, or just a host, both consumes and sends.
//
// A producer without a producer group, as with gRPC, has no node if it runs in a consumer's process, because the
// group's line represents it. A producer with a group keeps its own line in addition to the consumer group's.
//
// All functions are pure, and the result does not depend on the order of the input.
package traffic
