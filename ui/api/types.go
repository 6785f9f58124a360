package api

import (
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/journey"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Problem is an error response (RFC 9457, application/problem+json).
type Problem struct {
	Type   string `json:"type"`   // always about:blank
	Title  string `json:"title"`  // what failed
	Status int    `json:"status"` // HTTP status code
	Detail string `json:"detail"` // why it failed, with the value and the limit
	Next   string `json:"next"`   // what to do about it
	ID     string `json:"id"`     // request ID, which also appears in the node's log
	// Each invalid field of the request's body, for a form. Only some operations report them.
	Fields []parse.FieldError `json:"fields,omitempty"`
	// The question to answer if a file is ambiguous. Repeat the request with one of the options.
	Choice *Choice `json:"choice,omitempty"`
}

// Values of Choice.Field.
const (
	ChooseSheet    = "sheet"
	ChooseEncoding = "encoding"
)

// Choice lists the ways in which an ambiguous file can be read.
type Choice struct {
	Field   string         `json:"field"`   // the field of the request to set: sheet or encoding
	Options []ChoiceOption `json:"options"` // its possible values
}

// ChoiceOption is one way to read a file.
type ChoiceOption struct {
	Value  string `json:"value"`  // name of the sheet or encoding
	Sample string `json:"sample"` // some of the file's text when it is read this way
}

// Point is one sample of the cluster's throughput and backlog.
type Point struct {
	At       int64   `json:"at"`       // end of the sample, Unix ms
	In       float64 `json:"in"`       // messages stored per second, excluding system topics
	SystemIn float64 `json:"systemIn"` // messages stored per second in system topics
	Out      float64 `json:"out"`      // deliveries per second, counting every group and attempt
	BytesIn  float64 `json:"bytesIn"`  // bytes stored per second, excluding system topics
	BytesOut float64 `json:"bytesOut"` // bytes delivered per second
	Lag      int64   `json:"lag"`      // backlog of all non-system groups, in messages
}

// Overview summarizes the state of the cluster for the console's first page.
type Overview struct {
	Node  inspect.Node `json:"node"`  // the responding node
	Trail trail.Status `json:"trail"` // state of the trail
	// Whether the trail is disabled on purpose, with trail.engine: off.
	TrailOff bool `json:"trailOff,omitempty"`
	// Whether no topic holds a message, apart from system topics.
	Empty bool `json:"empty,omitempty"`
	// Number of topics that users created: those in topics, without the retry and dead-letter topics of consumer groups.
	UserTopics int `json:"userTopics,omitempty"`
	// Topology changes that are running, have failed, or stay in effect (drains).
	Changes      []inspect.ChangeProgress `json:"changes"`
	Nodes        []inspect.ClusterNode    `json:"nodes"`                  // the cluster's nodes; empty for a standalone node
	Topics       int                      `json:"topics"`                 // number of non-system topics
	Groups       int                      `json:"groups"`                 // number of non-system consumer groups
	Clients      int                      `json:"clients"`                // number of client connections
	Applications int                      `json:"applications,omitempty"` // number of applications
	Instances    int                      `json:"instances,omitempty"`    // number of their connected instances
	Lag          int64                    `json:"lagMessages"`            // backlog of all non-system groups
	Behind       int                      `json:"behind,omitempty"`       // number of groups that the list of groups has in the state behind
	// Up to 20 groups with the largest or oldest backlogs, largest first.
	Worst        []inspect.Group `json:"worst"`
	Odd          []OddMember     `json:"oddMembers"`                  // hung, slow or failing consumers of those groups
	Unread       []string        `json:"unread"`                      // up to 10 topics with messages but no consumer group
	UnreadTopics int             `json:"unreadTopics"`                // total number of such topics
	Firing       int             `json:"alarmsFiring"`                // number of firing alerts
	Alerts       []AlertLine     `json:"alarms"`                      // up to 5 firing alerts, most severe first
	Episodes     int             `json:"alarmsWithEpisode,omitempty"` // number of firing alerts that belong to a finding
	Series       []Point         `json:"series"`                      // throughput and backlog over the last 15 minutes
	Happenings   []trail.Event   `json:"happened"`                    // recent events, newest first
	// Result of the query for events: found, nothing, failed or not-recorded.
	Answer trail.Answer `json:"answer"`
	Reason string       `json:"reason"` // why the events are missing or incomplete
}

// MessageLife is the lifecycle of one message.
type MessageLife struct {
	Life trail.Lifecycle `json:"life"` // what the trail recorded about the message
	// The message in the broker's log; null if it was deleted.
	Stored *trail.Message `json:"stored"`
	// Number of lifecycle steps that the trail should have recorded by now.
	Expected int               `json:"stepsExpected"`
	Recorded int               `json:"stepsRecorded"` // number of those steps that were recorded
	Verdicts []verdict.Verdict `json:"verdicts"`      // the message's state for each consumer group
	Clock    verdict.Clock     `json:"clock"`         // offset of the producer's clock from the broker's
	Lineage  []verdict.Copy    `json:"lineage"`       // the stored copies of the message, oldest first
	Records  []TraceRecord     `json:"records"`       // the lifecycle as RocketMQ-style trace records
	// One entry for each time a producer sent this message ID.
	Sends []verdict.Send     `json:"sends"`
	Gaps  []verdict.Evidence `json:"gaps"` // the gaps in the trail that affect this lifecycle
	// Leaders of its broker group during its lifecycle, oldest first; empty if the leader did not change.
	Leaders       []trail.Leadership `json:"leaders"`
	LeadersReason string             `json:"leadersReason"` // why the leaders are unknown; empty if they are known
	Now           int64              `json:"now"`           // the node's current time, Unix ms
	// Whether the trail has no row for the message, so that its lifecycle was rebuilt from the broker's log alone.
	Rebuilt bool `json:"rebuilt"`
	// For a message without keys, the business ID that suggests its order; only when a single message is requested.
	BusinessID *trail.BusinessID `json:"businessId,omitempty"`
	// The verdict that most needs attention; absent if no group has the message due and unfinished.
	Urgent *verdict.Verdict `json:"urgent,omitempty"`
	// The steps of flows that usually follow the message and do not have its key; only when a single message is requested. They are inferred.
	Unreached []journey.UnreachedStep `json:"unreached,omitempty"`
	// Link to the message's trace in an external tracing tool.
	TraceURL string `json:"traceUrl,omitempty"`
}

// TraceRecord is a RocketMQ-style trace record, with the 20 fields of Huawei Cloud's ListMessageTrace.
type TraceRecord struct {
	Success bool `json:"success"` // whether the step succeeded
	// Pub, Receive, SubBefore, SubAfter, Ack, EndTransaction or Recall.
	TraceType     string `json:"trace_type"`
	Timestamp     int64  `json:"timestamp"`      // time of the step, Unix ms
	GroupName     string `json:"group_name"`     // producer or consumer group
	CostTime      int64  `json:"cost_time"`      // duration of the step in ms
	RequestID     string `json:"request_id"`     // request ID that the client reported
	ConsumeStatus int    `json:"consume_status"` // 0 success, 2 failure, or -1 if not reported
	Topic         string `json:"topic"`          // topic name
	MsgID         string `json:"msg_id"`         // message ID
	OffsetMsgID   string `json:"offset_msg_id"`  // offset message ID
	Tags          string `json:"tags"`           // message tag
	Keys          string `json:"keys"`           // message keys, separated by spaces
	StoreHost     string `json:"store_host"`     // broker address
	ClientHost    string `json:"client_host"`    // client address or ID
	RetryTimes    int    `json:"retry_times"`    // number of earlier attempts
	BodyLength    int64  `json:"body_length"`    // body size in bytes
	// Normal_Msg, Trans_Msg_Half, Trans_msg_Commit, Delay_Msg or Order_Msg.
	MsgType              string `json:"msg_type"`
	TransactionState     string `json:"transaction_state"`      // COMMIT_MESSAGE, ROLLBACK_MESSAGE or UNKNOW
	TransactionID        string `json:"transaction_id"`         // transaction ID, for EndTransaction
	FromTransactionCheck bool   `json:"from_transaction_check"` // whether the decision answered a transaction check
}

// Body holds a message's body and properties for display. Reading it does not affect consumers.
type Body struct {
	// The parts that a masking rule hides: properties (some properties or the keys), fields (also fields of the body, which is then
	// uncompressed JSON) or body (also the whole body). Absent if no rule applies.
	Masked      string            `json:"masked,omitempty"`
	StoredBytes int               `json:"storedBytes"` // size of the stored body in bytes
	Bytes       int               `json:"bytes"`       // size after decompression, up to 4 MiB
	Compression string            `json:"compression"` // compression algorithm, such as zlib; empty if none
	Truncated   bool              `json:"truncated"`   // whether the body exceeds 4 MiB and was truncated
	Kind        string            `json:"kind"`        // json, text or binary
	Text        string            `json:"text"`        // the body; empty if it is binary
	Hex         string            `json:"hex"`         // the first 4 KiB in hexadecimal
	Properties  map[string]string `json:"properties"`  // all message properties
	Own         []string          `json:"own"`         // names of the user-defined properties
	Error       string            `json:"error"`       // why the body could not be decompressed
	// The encoding from which text was converted, such as GBK, as log.bodyEncoding declares it; absent if the body is UTF-8 or binary.
	Encoding string `json:"encoding,omitempty"`
	// The Protobuf message type from which text was converted to JSON; absent if the body was not converted.
	ProtobufType string `json:"protobufType,omitempty"`
	// Whether text omits Protobuf fields that the topic's schema does not define.
	UnknownFields bool   `json:"unknownFields,omitempty"`
	SchemaError   string `json:"schemaError,omitempty"` // why the body could not be decoded with the topic's schema
}

// Tick is one event of the live stream.
type Tick struct {
	Point   Point        `json:"point"`   // throughput and backlog in the last second
	Trail   trail.Status `json:"trail"`   // state of the trail
	Stopped string       `json:"stopped"` // why the node rejects writes; empty if it accepts them
}

// Progress is one line of a streamed search. Exactly one field is set.
type Progress struct {
	Messages []trail.Message `json:"messages,omitempty"`        // the next matching messages
	Done     *trail.Matches  `json:"done,omitempty"`            // totals of the search, in the last line
	ToMicros int64           `json:"scannedToMicros,omitempty"` // everything after this time has been searched, Unix µs
}

// Clients is a list of client connections.
type Clients struct {
	Clients []inspect.Client `json:"clients"` // the connected clients
	// The name of each client's application, by client ID. A client with none or several is absent.
	Applications map[string]string `json:"applications,omitempty"`
	// Unreached lists the hosts that fetch routes but do not connect. It is absent for team users, because those hosts
	// cannot be attributed to a team.
	Unreached *UnreachedHosts `json:"unreached,omitempty"`
}

// Happenings is a list of broker and client events.
type Happenings struct {
	Happenings []trail.Event  `json:"happenings"` // the events, newest first
	Coverage   trail.Coverage `json:"coverage"`   // how completely the trail covers the requested range
}

// Rates is a time series of message counts and latencies.
type Rates struct {
	StepMicros int64          `json:"stepMicros,omitempty"` // length of the intervals, which can exceed the requested one
	Rates      []trail.Rate   `json:"rates"`                // one entry for each interval and lifecycle step
	Coverage   trail.Coverage `json:"coverage"`             // how completely the trail covers the requested range
}
