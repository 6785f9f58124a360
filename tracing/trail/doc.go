// Package trail defines the data model of the trail, Contrail's record of what happened to each
// message. It has one Go type per table row, the trace and span IDs that are derived from a
// message's identity, and the interfaces through which the trail is written and queried. It does
// not depend on ClickHouse.
//
// A delivery is a contiguous range of a queue that was sent to one consumer of one group. A
// settlement is an acknowledged range, or another outcome such as a reset, a nack or an expired
// lease. A step is anything else that happened to one message. An event concerns the broker or a
// client rather than a message.
//
// Fields whose names end in Micros hold microseconds: since the Unix epoch for times, and elapsed
// for durations. Times come from the broker's clock unless the field says otherwise.
//
// A message can be stored several times: as a parked copy that waits for its delivery time, as the
// copy that is fired at that time, as retries, and as a dead letter. All copies share one identity.
// It is the UNIQ_KEY property if there is one, otherwise the offset message ID of the first copy
// (ORIGIN_MESSAGE_ID in a retry).
//
// A message's trace ID comes from its incoming trace context, or else is sipHash128Reference of its
// identity. Span IDs are computed with sipHash64Keyed; see [DeriveSpanID].
//
// removals.go describes the broker groups that were removed. Before a removal, tracing/replicas/removal.go finishes the group's trail, and
// broker/service/remains.go collects the facts that verdicts need.
package trail
