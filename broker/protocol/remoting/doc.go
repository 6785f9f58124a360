// Package remoting serves RocketMQ's remoting protocol on the broker port. It decodes requests, calls package service,
// and encodes responses; all broker logic lives in the service.
//
// Handlers are in files named after their request code, and requests.go holds the dispatch table. A handler's comment
// describes the request's notable header fields and its specific error codes. In addition, any request can fail with
// SYSTEM_ERROR, INVALID_PARAMETER or NO_PERMISSION, and an unknown code gets REQUEST_CODE_NOT_SUPPORTED.
//
// A request that is not one-way gets exactly one response (see newCall for the one exception), in the same header
// encoding, JSON or binary. Consecutive sends that arrive in the same socket read form one batch, up to about
// maxBatchBytes, which is stored and acknowledged as a unit. The send and pull paths do not allocate per message.
//
// In a broker group with several replicas, a follower relays leader-only requests to the leader; see relay.go.
//
// Handlers run on the connection's read goroutine. Callbacks run elsewhere: on the shard's goroutine for sends, on
// poll workers for long-polling pulls, and on another connection's read goroutine or a timer for requests that the
// broker sends to clients. One goroutine expires idle clients. The relay has one goroutine, plus two per connection to
// the leader.
//
// apache_test.go compares the responses with a recording of RocketMQ's, and says how to renew it. store_host.go and
// broker/state/message/outgoing.go adapt stored messages to a client.
package remoting
