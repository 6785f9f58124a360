// Package traffic builds the traffic map: which producers send to which topics, which consumer groups read them, and
// to which topics those groups send in turn.
//
// A [Node] is a producer, a topic or a consumer group, and a [Line] is a flow of messages between two nodes. The
// broker records the lines from producers and to groups. A line from a group to a topic is inferred, and its [Proof]
// says how. It is proven if sent messages carry the trace context of messages that the same process consumed earlier,
// or the keys of messages that the group held; see package flows. It is only a guess if a process, or just a host, both consumes and sends.
//
// A producer without a producer group, as with gRPC, has no node if a consumer group is known to send its messages, because the
// group's line represents it. A producer with a group keeps its own line, and the consumer group's line is marked as a repetition of it.
//
// [DrawApplications] joins the producers and groups of each application into one node. It needs only the trail's counts.
//
// All functions are pure, and the result does not depend on the order of the input.
package traffic
