// Package grpcapi serves RocketMQ 5's gRPC protocol (apache.rocketmq.v2.MessagingService) by
// translating its calls to package service. RocketMQ runs a separate proxy process for this
// protocol; in Contrail the broker serves it directly.
//
// Each RPC has a regular handler in a file of the same name, such as ack_message.go. Most sends,
// receives and acks take a fast path instead, which runs on the connection's read goroutine (see
// direct.go). On both paths, a send or ack gets its response only after its raft entry is
// committed. With the default log.ack setting, that means fsynced on a majority of the replicas. A
// request for a broker group that another node leads is forwarded to that node, at most one hop
// (see forward.go).
//
// A client is one SDK instance, identified by the x-mq-client-id header of its calls, and may use
// any number of connections. It sends its settings over a telemetry stream, which the broker also
// uses for requests to the client: transaction checks, message verification and stack dumps. Each
// received message has a receipt, an opaque signed form of its pop handle, which the client returns
// to acknowledge it. The broker renews the leases of a push consumer's messages for as long as the
// client is alive.
//
// Errors are reported in the response's Status, and the RPC itself succeeds; the exception is the
// telemetry stream. Names, properties and numbers are validated before they reach the service, with
// RocketMQ's error texts where it has them. All maps and queues are bounded.
//
// Package h2 runs a goroutine for each call that does not take the fast path. Each telemetry stream
// has a second goroutine, and the Server has one each for renewing leases, expiring clients and
// moving waiting receives (see roam.go).
package grpcapi
