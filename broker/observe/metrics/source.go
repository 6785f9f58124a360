package metrics

import "github.com/contrailmq/contrail/broker/observe/inspect"

// Source is what a scrape asks of the broker.
type Source interface {
	InspectNode() inspect.Node
	// EachTopic tells of each topic what each broker group's member counted: a topic may come several times. What it
	// is called with is not to be kept.
	EachTopic(func(*inspect.TopicCount))
	InspectGroupLags() []inspect.GroupLag
	InspectClients() []inspect.Client
	InspectOut() []inspect.Out
}

// Front is a port's own numbers: what is used of its limits, and what it refused.
type Front struct {
	Connections, ConnectionsMax   int64
	InboundBytes, InboundBytesMax int64 // of unfinished frames
	HeldPulls, HeldPullsMax       int64
	PendingBytes, PendingBytesMax int64 // of requests that wait for the log

	Accepted, Refused, Malformed, TimedOut, OverBudget, Stalled int64 // connections, by what became of them
	Frames, BytesIn, BytesOut, Writes                           int64

	Unknown, Forbidden int64 // requests that access control did not allow: who asked, or what
}

// Limit is what is used of one.
type Limit struct {
	Name      string
	Used, Max int64
}

// Limits are the port's.
func (f Front) Limits() []Limit {
	return []Limit{
		{"connections", f.Connections, f.ConnectionsMax}, {"inbound_bytes", f.InboundBytes, f.InboundBytesMax},
		{"held_pulls", f.HeldPulls, f.HeldPullsMax}, {"pending_bytes", f.PendingBytes, f.PendingBytesMax},
	}
}

// Trail is the trail's state. It is told in own words: the broker knows nothing of the trail.
type Trail struct {
	StoreUp, Stopped             bool
	ShippedToMicros, LagMicros   int64
	LagEntries                   uint64
	RowsShipped, RowsNotRecorded uint64
	ReplicasDown                 int
}

// Waiting is what waits in the broker's own topics, and what became of it since the broker group began.
type Waiting struct {
	Scheduled    inspect.ScheduledList
	Transactions inspect.TransactionList
	NextDue      int64         // ms, of the next scheduled message; 0: there is none, as far as this process leads
	OldestHalf   int64         // ms, when the oldest open half message was stored; 0 as well
	Soon         *inspect.Soon // scheduled messages by when they are due; nil: not known
	Over         inspect.Over  // of what this process leads
	Histograms   inspect.Histograms
}
