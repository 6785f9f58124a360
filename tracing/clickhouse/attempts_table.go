package clickhouse

import (
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/trail"
)

// AttemptsTable is the name of the table of applications' reports.
const AttemptsTable = "attempts"

// noSpan is the duration in the row of a log record that was stored without its span.
const noSpan = -1

// Conditions on the reports.
var (
	hasError = col.Failed.Is(1)
	hasSpan  = col.Duration.AtLeast(0)
)

// addAttempts creates that table if it is missing.
func (s *Store) addAttempts(ctx context.Context) error {
	var present uint64
	err := s.conn.QueryRow(ctx, "SELECT count() FROM system.tables WHERE database = {db:String} AND name = '"+AttemptsTable+"'",
		arg("db", s.o.Database)).Scan(&present)
	if err != nil || present > 0 {
		return err
	}
	if err := s.checkNoReplicaHas(ctx, AttemptsTable); err != nil {
		return err
	}
	return s.runAddition(ctx, "attempts")
}

// An AttemptBlock collects rows for that table. Once it is sealed, several stores may write it at the same time.
type AttemptBlock struct {
	table
	sealed net.Buffers

	id, message, detail, stack                                 stringColumn
	topic, group, client, service, version, host, ip, by, call dictColumn
	errorID, source, errorType, place, mayBe                   dictColumn
	pid, process, high, low, span, member                      *fixedColumn
	at, recorded, duration, callDuration, failed, errorAt      *fixedColumn
	spans                                                      arrayColumn
}

// NewAttemptBlock returns an empty block.
func NewAttemptBlock() *AttemptBlock {
	b := &AttemptBlock{pid: ofType("Int64"), process: ofType("UInt64"), high: ofType("UInt64"), low: ofType("UInt64"),
		span: ofType("UInt64"), member: ofType("UInt64"), at: times(), recorded: times(), duration: ofType("Int64"),
		callDuration: ofType("Int64"), failed: ofType("UInt8"), errorAt: times()}
	b.spans.of = b.member
	b.table = newTable(AttemptsTable, field{"id", &b.id}, field{"topic", &b.topic}, field{"group_name", &b.group}, field{"may_be", &b.mayBe},
		field{"client", &b.client}, field{"service", &b.service}, field{"version", &b.version}, field{"host", &b.host},
		field{"ip", &b.ip}, field{"reported_by", &b.by}, field{"pid", b.pid}, field{"process", b.process},
		field{"trace_high", b.high}, field{"trace_low", b.low}, field{"span", b.span}, field{"spans", &b.spans}, field{"at", b.at},
		field{"recorded", b.recorded}, field{"duration", b.duration}, field{"call", &b.call}, field{"call_duration", b.callDuration},
		field{"failed", b.failed}, field{"error_id", &b.errorID}, field{"error_source", &b.source}, field{"error_type", &b.errorType},
		field{"error_place", &b.place}, field{"error_message", &b.message}, field{"error_detail", &b.detail},
		field{"error_stack", &b.stack}, field{"error_at", b.errorAt})
	return b
}

// Add adds a row.
func (b *AttemptBlock) Add(r *trail.AttemptRow) {
	b.rows++
	c, e := &r.Clues, &r.Error
	b.id.put(r.ID)
	b.topic.put(r.Topic)
	b.group.put(c.Group)
	b.mayBe.put(c.MayBe)
	b.client.put(c.Client)
	b.service.put(r.Service)
	b.version.put(r.Version)
	b.host.put(r.Host)
	b.ip.put(c.IP)
	b.by.put(r.ReportedBy)
	b.pid.int64(c.PID)
	b.process.put64(c.Process)
	b.high.put64(c.Trace[0])
	b.low.put64(c.Trace[1])
	b.span.put64(c.Span)
	for _, id := range r.Spans {
		b.member.put64(id)
	}
	b.spans.end(len(r.Spans))
	b.at.int64(r.AtMicros)
	b.recorded.int64(c.RecordedMicros)
	if r.WithoutSpan {
		b.duration.int64(noSpan)
	} else {
		b.duration.int64(r.DurationMicros)
	}
	b.call.put(r.Call)
	b.callDuration.int64(r.CallMicros)
	b.failed.put8(uint8(min(len(e.ID), 1)))
	b.errorID.put(e.ID)
	b.source.put(e.Source)
	b.errorType.put(e.Type)
	b.place.put(e.Place)
	b.message.put(e.Message)
	b.detail.put(e.Detail)
	b.stack.put(e.Stack)
	b.errorAt.int64(e.AtMicros)
}

// Rows returns the number of rows.
func (b *AttemptBlock) Rows() int { return b.rows }

// Bytes returns the approximate memory use.
func (b *AttemptBlock) Bytes() int { return b.size() }

// Seal ends the block.
func (b *AttemptBlock) Seal() { b.sealed = b.body() }

// WriteAttempts inserts a sealed block. In a sharded cluster the token selects the shard, so that a repeated write has no effect.
func (s *Store) WriteAttempts(ctx context.Context, token string, b *AttemptBlock) error {
	if s.memory != nil {
		s.memory.write(&b.table, string(attemptRows.at))
		return nil
	}
	if len(s.shards) > 0 {
		s = s.shards[initialShard(token, len(s.shards))]
	}
	return s.insertBody(ctx, token, &b.table, slices.Clone(b.sealed))
}

// attemptsOf returns the reports of a scan. more returns the outputs that it needs besides those of the attempt itself.
func (s lifecycles) attemptsOf(ctx context.Context, q scan, more func(e *trail.HandlerError, spans *[]int64) []expr.Output) ([]trail.AttemptRow, error) {
	var r trail.AttemptRow
	var spans []int64
	c, all := &r.Clues, []trail.AttemptRow{}
	outputs := append(more(&r.Error, &spans), col.ID.To(&r.ID), col.Topic.To(&r.Topic), col.Group.To(&c.Group), col.MayBe.To(&c.MayBe),
		col.Client.To(&c.Client), col.Service.To(&r.Service), col.Version.To(&r.Version), col.Host.To(&r.Host), col.IP.To(&c.IP),
		col.ReportedBy.To(&r.ReportedBy), col.PID.To(&c.PID), col.Process.To(&c.Process), col.TraceHigh.To(&c.Trace[0]), col.TraceLow.To(&c.Trace[1]),
		col.Span.To(&c.Span), col.At.To(&r.AtMicros), col.Recorded.To(&c.RecordedMicros), col.Duration.To(&r.DurationMicros), col.Call.To(&r.Call),
		col.CallDuration.To(&r.CallMicros))
	err := s.ofReports().each(ctx, q, func() {
		row := r
		if c.Trace != [2]uint64{} {
			row.TraceID = fmt.Sprintf("%016x%016x", c.Trace[0], c.Trace[1])
		}
		if row.DurationMicros == noSpan {
			row.DurationMicros, row.WithoutSpan = 0, true
		}
		for _, id := range spans {
			row.Spans = append(row.Spans, uint64(id))
		}
		all = append(all, row)
	}, outputs...)
	return all, err
}

// maxParents limits the result of AttemptsWith.
const maxParents = 50_000

// AttemptsWith returns the rows, recorded since a time, that have one of the spans as their own or among Spans. Their errors are
// not read.
func (s *Store) AttemptsWith(ctx context.Context, spans []uint64, sinceMicros int64) ([]trail.AttemptRow, error) {
	ids := make([]int64, len(spans))
	for i, id := range spans {
		ids[i] = int64(id)
	}
	wanted := setOf(ids)
	isWanted := func(id int64) bool { return wanted[id] }
	hasOne := expr.Or(col.Span.Test("$1", isWanted), col.Spans.Any("$1", isWanted))
	hasOne.SQL = "arrayExists(x -> reinterpretAsInt64(x) IN " + expr.NumberList(ids) + ", arrayPushBack(spans, span))" // has the long list only once
	return s.all().lifecycles().attemptsOf(forWriter(ctx), attemptRows.since(sinceMicros, hasSpan, hasOne).first(maxParents, order{}),
		func(_ *trail.HandlerError, spans *[]int64) []expr.Output { return []expr.Output{col.Spans.To(spans)} })
}

// TopicsOf returns the topics to which the messages with some IDs were sent. It omits the IDs that the trail does not have.
func (s *Store) TopicsOf(ctx context.Context, ids []string) (map[string][]string, error) {
	topics := map[string][]string{}
	ctx = trail.Pin(ctx)
	reader := s.Read(trail.Everything).lifecycles()
	for chunk := range slices.Chunk(slices.Compact(slices.Sorted(slices.Values(ids))), trail.MaxAttemptIDs) {
		lookups := make([]*lookup, len(chunk))
		for i, id := range chunk {
			lookups[i] = &lookup{id: id}
		}
		if err := reader.readCopiesByID(ctx, lookups, true); err != nil {
			return nil, err
		}
		for _, l := range lookups {
			for i := range l.Messages {
				if topic := l.Messages[i].UserTopic(); !slices.Contains(topics[l.id], topic) {
					topics[l.id] = append(topics[l.id], topic)
				}
			}
		}
	}
	return topics, nil
}
