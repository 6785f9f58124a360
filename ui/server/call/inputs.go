package call

import (
	"fmt"
	"time"

	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Limits on parameters.
const (
	DefaultRange  = time.Hour // used if from is not set
	maxRange      = 400 * 24 * time.Hour
	defaultLimit  = 100
	MaxRatePoints = 1500 // points per series
)

// The inputs, and parts of inputs, that operations in several areas share.
type (
	None      struct{}
	TopicPath struct {
		Topic string `path:"topic" resource:"topic" doc:"Topic name."`
	}
	GroupPath struct {
		Group string `path:"group" resource:"group" doc:"Consumer group name."`
	}
	UserPath struct {
		User string `path:"user" resource:"user" doc:"User name."`
	}
	MessagePath struct {
		ID messageID `path:"id" doc:"Message ID (UNIQ_KEY) or offset message ID."`
	}
	ByTopic struct {
		Topic string `query:"topic" doc:"Filter by topic."`
	}
	ByGroup struct {
		Group string `query:"group" doc:"Filter by consumer group."`
	}
	ByProducerGroup struct {
		ProducerGroup string `query:"producerGroup" doc:"Filter by producer group."`
	}
	ByID struct {
		ID messageID `query:"id" doc:"Filter by message ID."`
	}
	ByKey struct {
		Key string `query:"key" max:"@key" doc:"Filter by message key or business ID."`
		ByField
	}
	ByTag struct {
		Tag string `query:"tag" doc:"Filter by tag."`
	}
	Subject struct {
		ByTopic
		ByGroup
	}
	SubjectRange struct {
		TimeRange
		Subject
	}
	Limited struct {
		Limit Number `query:"limit" doc:"Maximum number of results, up to 1000. Default: 100."`
	}
	Paged struct {
		Limited
		Before string `query:"before" doc:"Value of next in the previous response, to get the next page."`
	}
	RangeEnd struct {
		To Instant `query:"to" doc:"End of the range. Default: now."`
	}
	TimeRange struct {
		From Instant `query:"from" doc:"Start of the range. Default: one hour before its end."`
		RangeEnd
		FromMicros, ToMicros int64 // with the defaults, in Unix µs
	}
)

// MaxResults clamps a value that is out of range rather than rejecting it.
func (l *Limited) MaxResults() int { return int(min(max(l.Limit.Or(defaultLimit), 1), api.MaxLimit)) }

func (r *TimeRange) Resolve() error {
	r.ToMicros = r.To.Or(time.Now().UnixMicro())
	r.FromMicros = r.From.Or(r.ToMicros - DefaultRange.Microseconds())
	switch {
	case r.FromMicros >= r.ToMicros:
		return ReversedRange(r.FromMicros, r.ToMicros)
	case r.ToMicros-r.FromMicros > maxRange.Microseconds():
		return problem.BadParam("from", FormatInt(r.FromMicros), fmt.Sprintf("a range of at most %d days", int(maxRange.Hours()/24)))
	}
	return nil
}

// ReversedRange is the error for a range, in microseconds, that does not end after its start.
func ReversedRange(from, to int64) *problem.Problem {
	text := func(micros int64) string { return time.UnixMicro(micros).UTC().Format(time.RFC3339Nano) }
	return problem.BadParam("from", text(from), "a time before the end of the range ("+text(to)+")")
}

// Limits of one batch of topics and consumer groups.
const (
	MaxBatchEntries = manage.MaxBatchEntries
	MaxBatchBytes   = 16 << 20
)

// MaxImportBytes limits a file of topics or consumer groups.
const MaxImportBytes = 8 << 20

// ByError filters by an error that a handler has reported.
type ByError struct {
	Error string `query:"error" doc:"Filter by the ID of an error that a handler has reported."`
}
