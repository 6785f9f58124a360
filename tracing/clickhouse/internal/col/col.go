// Package col names the columns of the trail's tables. Columns of different tables that have the same name and type share a variable.
package col

import "github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"

// Columns of texts.
var (
	ID             = expr.TextColumn("id")
	IDShape        = expr.TextColumn("id_shape")
	Topic          = expr.TextColumn("topic")
	Tag            = expr.TextColumn("tag")
	Type           = expr.TextColumn("type")
	ProducerGroup  = expr.TextColumn("producer_group")
	ProducerClient = expr.TextColumn("producer_client")
	ProducerAddr   = expr.TextColumn("producer_addr")
	Language       = expr.TextColumn("language")
	Version        = expr.TextColumn("version")
	Protocol       = expr.TextColumn("protocol")
	Broker         = expr.TextColumn("broker")
	Node           = expr.TextColumn("node")
	OriginID       = expr.TextColumn("origin_id")
	TraceIn        = expr.TextColumn("trace_in")
	ParentIn       = expr.TextColumn("parent_in")
	StoreKey       = expr.TextColumn("store_key")
	Timing         = expr.TextColumn("timing")
	RealTopic      = expr.TextColumn("real_topic")
	OriginTopic    = expr.TextColumn("origin_topic")
	ResentFrom     = expr.TextColumn("resent_from")
	ResentBy       = expr.TextColumn("resent_by")
	ResentChange   = expr.TextColumn("resent_change")
	PopGroup       = expr.TextColumn("pop_group")
	Group          = expr.TextColumn("group_name")
	Client         = expr.TextColumn("client")
	Addr           = expr.TextColumn("addr")
	Subscription   = expr.TextColumn("subscription")
	Outcome        = expr.TextColumn("outcome")
	Name           = expr.TextColumn("name")
	Status         = expr.TextColumn("status")
	Error          = expr.TextColumn("error")
	Source         = expr.TextColumn("source")
	StepDetail     = expr.TextColumn("detail")
	Kind           = expr.TextColumn("kind")
	Text           = expr.TextColumn("text")
	Step           = expr.TextColumn("step")
	MayBe          = expr.TextColumn("may_be")
	Service        = expr.TextColumn("service")
	Host           = expr.TextColumn("host")
	IP             = expr.TextColumn("ip")
	ReportedBy     = expr.TextColumn("reported_by")
	Call           = expr.TextColumn("call")
	ErrorID        = expr.TextColumn("error_id")
	ErrorSource    = expr.TextColumn("error_source")
	ErrorType      = expr.TextColumn("error_type")
	ErrorPlace     = expr.TextColumn("error_place")
	ErrorMessage   = expr.TextColumn("error_message")
	ErrorDetail    = expr.TextColumn("error_detail")
	ErrorStack     = expr.TextColumn("error_stack")
)

// Columns of numbers.
var (
	QueueID        = expr.Number{SQL: "queue_id", Eval: expr.NumberColumn("queue_id").Eval, Cast: "toInt32($1)"}
	QueueOffset    = expr.NumberColumn("queue_offset")
	Position       = expr.NumberColumn("position")
	LogIndex       = expr.NumberColumn("log_index")
	Term           = expr.NumberColumn("term")
	StoredBytes    = expr.NumberColumn("stored_bytes")
	BodyBytes      = expr.NumberColumn("body_bytes")
	BodySum        = expr.NumberColumn("body_sum")
	SysFlag        = expr.NumberColumn("sys_flag")
	ReconsumeTimes = expr.NumberColumn("reconsume_times")
	TraceFlags     = expr.NumberColumn("trace_flags")
	Slowest        = expr.NumberColumn("slowest")
	RealQueue      = expr.NumberColumn("real_queue")
	FromOffset     = expr.NumberColumn("from_offset")
	ToOffset       = expr.NumberColumn("to_offset")
	AgainTo        = expr.NumberColumn("again_to")
	Waited         = expr.NumberColumn("waited")
	Messages       = expr.NumberColumn("messages")
	Filtered       = expr.NumberColumn("filtered")
	Bytes          = expr.NumberColumn("bytes")
	Attempt        = expr.NumberColumn("attempt")
	Bucket         = expr.NumberColumn("bucket")
	Piece          = expr.NumberColumn("piece")
	Duration       = expr.NumberColumn("duration")
	Place          = expr.NumberColumn("place")
	Count          = expr.NumberColumn("count")
	PID            = expr.NumberColumn("pid")
	Process        = expr.NumberColumn("process")
	TraceHigh      = expr.NumberColumn("trace_high")
	TraceLow       = expr.NumberColumn("trace_low")
	Span           = expr.NumberColumn("span")
	CallDuration   = expr.NumberColumn("call_duration")
	Failed         = expr.NumberColumn("failed")
)

// Columns of times.
const (
	Born      expr.Time = "born"
	Received  expr.Time = "received"
	Appended  expr.Time = "appended"
	Synced    expr.Time = "synced"
	Acked     expr.Time = "acked"
	Committed expr.Time = "committed"
	Due       expr.Time = "due"
	Requested expr.Time = "requested"
	Sent      expr.Time = "sent"
	At        expr.Time = "at"
	Recorded  expr.Time = "recorded"
	ErrorAt   expr.Time = "error_at"
)

// Columns of lists.
const (
	Keys        expr.Texts   = "keys"
	IDHashes    expr.Numbers = "id_hashes"
	Skipped     expr.Numbers = "skipped"
	Spans       expr.Numbers = "spans"
	EventDetail expr.Details = "detail"
)
