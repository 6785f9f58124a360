package trail

import "context"

// GroupQuery asks for what a consumer group did in a time span. Topics are those that it reads, its retry topic too;
// at most GroupTopicsMax of them count.
type GroupQuery struct {
	Group                string
	Topics               []string
	FromMicros, ToMicros int64
	StepMicros           int64 // of the history
}

// GroupTopicsMax bounds the topics of a GroupQuery.
const GroupTopicsMax = 100

// Groups tells what consumer groups and their members did.
type Groups interface {
	GroupWork(ctx context.Context, q GroupQuery) (GroupWork, error)
	// HottestKey is the key that most messages of a queue have, and their share; "": none has one.
	HottestKey(ctx context.Context, q QueueRef, fromMicros, toMicros int64) (key string, share float64, err error)
}

// GroupWork answers a GroupQuery.
type GroupWork struct {
	// Members, Deliveries, Settlements and Reported are from WorkMicros on: of a long span only its end is counted.
	WorkMicros int64
	Members    []MemberWork
	// SampleMicros is from when on the single deliveries and settlements are complete.
	SampleMicros int64
	Deliveries   []Delivery   // oldest first; without addresses, versions and subscriptions
	Settlements  []Settlement // oldest first
	Reported     []ReportedWork
	StepMicros   int64 // of the history; may be longer than was asked for
	// Taken, Settled and Arrived are the span's history by queue and step. Of each step only so much at its end was
	// read; 0: all was.
	SliceMicros int64
	Taken       []TakenStep
	Settled     []SettledStep
	Arrived     []ArrivedStep
	Changes     []Happening // members that joined and left, oldest first
	Stalls      []Stall     // of any node, from SampleMicros on, by their ends
	Holes       []Shipped   // of which it is known that rows are missing in the span
}

// MemberWork counts what one client did for a group.
type MemberWork struct {
	Client, Addr, Language, Version, Protocol string
	FirstMicros, LastMicros                   int64  // deliveries
	Deliveries                                uint64 // answers with messages
	Taken                                     uint64 // messages
	Again                                     uint64 // of these, retries
	PassedOver                                uint64 // messages that its subscription did not want
	Acknowledged                              uint64 // offsets, those passed over too
	SentBack                                  uint64 // messages that it could not consume
}

// ReportedWork is what a client's own trace says of its processing.
type ReportedWork struct {
	Client, Addr string // who reported, and where it says that it was
	Messages     uint64
	Failed       uint64
	P50, P99     float64 // µs
}

// QueueRef names a queue of a topic in a broker group.
type QueueRef struct {
	Broker  string `json:"broker"`
	Topic   string `json:"topic"`
	QueueID int32  `json:"queueId"`
}

// TakenStep is what a client took of a queue in one step of time.
type TakenStep struct {
	QueueRef
	AtMicros                int64 // the step's begin
	Client                  string
	FirstMicros, LastMicros int64
	To                      int64 // one behind the highest offset
}

// SettledStep is how a group's place in a queue moved in one step.
type SettledStep struct {
	QueueRef
	AtMicros int64
	From, To int64 // before the first settlement (-1 unknown), and after the last
	// Acknowledged counts offsets; resets are in From and To only.
	Acknowledged uint64
}

// ArrivedStep is what was stored in a queue in one step.
type ArrivedStep struct {
	QueueRef
	AtMicros  int64
	From, To  int64
	LastStore int64 // µs
}
