package receiver

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	logsv1 "go.opentelemetry.io/proto/otlp/logs/v1"
	tracev1 "go.opentelemetry.io/proto/otlp/trace/v1"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of one part.
const (
	maxSpanIDs   = 64  // the outermost spans, to which a record in another request may refer
	maxRawErrors = 10  // the first ones
	maxDepth     = 100 // ends a cycle of parents
)

// A part is a span with those below it in the same request, or a log record.
type part struct {
	trace  [2]uint64
	parent uint64 // for an orphan, the span that it belongs to
	at     int64  // when it started, by the application's clock

	spans      []uint64
	call       string
	callMicros int64
	raw        []*rawError
}

// A span is what remains of a decoded one.
type span struct {
	trace      [2]uint64
	id, parent uint64
	at, micros int64
	call       string // empty unless it is a call to another system
	errors     []*rawError
	attempt    *attempt // set if it is a handler's span
	entry      bool     // it handles a request or another system's message, so what happens below it belongs to no attempt above

	orphan *part // set by fold
}

// An attempt is a handler's span with its part.
type attempt struct {
	trail.Attempt
	part
}

// A right is a result of Sender.MayConsume.
type right struct {
	ok     bool
	groups string // see trail.Clues.MayBe
}

// A batch is the content of one request.
type batch struct {
	c         *Receiver
	sender    Sender
	now       time.Time
	allowed   map[[2]string]right // by topic and group
	records   int                 // including the resources
	resources int

	spans    []*span
	attempts []*attempt
	orphans  []*part

	refused int64  // number of records that the response reports as rejected
	why     string // the reason for the last of them
}

func newBatch(c *Receiver, s Sender) *batch {
	return &batch{c: c, sender: s, allowed: map[[2]string]right{}}
}

func (b *batch) refuse(reason, format string, args ...any) {
	b.c.counts.dropped.WithLabelValues(reason).Inc()
	b.refused, b.why = b.refused+1, fmt.Sprintf(format, args...)
	b.c.warnings.Warn(reason+" record", time.Minute, "dropped a record", "err", b.why)
}

func (b *batch) addSpan(process *trail.Attempt, in *tracev1.Span) {
	s := &span{trace: traceID(in.TraceId), id: spanID(in.SpanId), parent: spanID(in.ParentSpanId), at: b.micros(in.StartTimeUnixNano)}
	if s.id == 0 {
		b.refuse(droppedInvalid, "a span has no valid ID")
		return
	}
	s.micros, b.spans = max(0, b.micros(in.EndTimeUnixNano, in.StartTimeUnixNano)-s.at), append(b.spans, s)
	a, source := attributes(in.Attributes), trail.ErrorOfCall
	switch in.Kind {
	case tracev1.Span_SPAN_KIND_CLIENT, tracev1.Span_SPAN_KIND_PRODUCER:
		s.call = name(strings.TrimSpace(in.Name + " " + a.text("server.address")))
	case tracev1.Span_SPAN_KIND_SERVER:
		s.entry = true
		return
	default:
		s.entry = in.Kind == tracev1.Span_SPAN_KIND_CONSUMER
		if handles(a, s.entry) {
			s.entry, s.attempt, source = true, b.attemptOf(process, s, a), trail.ErrorThrown
		}
	}
	detail := ""
	if !s.entry && (len(in.Events) > 0 || in.Status.GetCode() == tracev1.Status_STATUS_CODE_ERROR) {
		detail = cmp.Or(a.text("db.query.text", "db.statement"), s.call, in.Name)
	}
	for _, e := range in.Events {
		if e.Name == "exception" && len(s.errors) < maxRawErrors {
			s.errors = append(s.errors, exceptionOf(e.Attributes, source, detail, b.micros(e.TimeUnixNano, in.EndTimeUnixNano)))
		}
	}
	if len(s.errors) == 0 && in.Status.GetCode() == tracev1.Status_STATUS_CODE_ERROR {
		e := &rawError{source: source, kind: a.text("error.type"), message: in.Status.Message, detail: detail, at: s.at + s.micros, call: in.Name}
		if code := a.text("http.response.status_code", "http.status_code"); code != "" && e.kind == code || code != "" && e.kind == "" {
			e.kind = "HTTP " + code
		}
		if !s.entry || e.kind+e.message != "" { // a handler's bare failure says no more than the broker knows
			s.errors = append(s.errors, e)
		}
	}
}

// handles reports whether a span's attributes are those of a handler of RocketMQ messages.
func handles(a attributes, consumer bool) bool {
	if a.text("messaging.message.id", "messaging.message_id") == "" {
		return false
	}
	system, operation := a.text("messaging.system"), a.text("messaging.operation.type", "messaging.operation", "messaging.operation.name")
	return (system == "" || strings.EqualFold(system, "rocketmq")) && (strings.EqualFold(operation, "process") || operation == "" && consumer)
}

// attemptOf returns the attempt of a handler's span, or nil if the sender may not report it.
func (b *batch) attemptOf(process *trail.Attempt, s *span, a attributes) *attempt {
	topic := name(a.text("messaging.destination.name", "messaging.destination"))
	group := name(cmp.Or(a.text("messaging.consumer.group.name", "messaging.rocketmq.client_group"), groupOfThread(a.text("thread.name"))))
	// Clients remove the namespace from a message's topic, but not from the name of the group.
	namespace, _, qualified := strings.Cut(group, "%")
	if !qualified {
		if namespace = name(a.text("messaging.rocketmq.namespace")); namespace != "" && group != "" {
			group = namespace + "%" + group
		}
	}
	if namespace != "" && topic != "" && !strings.Contains(topic, "%") {
		topic = namespace + "%" + topic
	}
	allowed, known := b.allowed[[2]string{topic, group}]
	if !known {
		if allowed.ok = true; b.sender.MayConsume != nil {
			only, ok := b.sender.MayConsume(topic, group)
			allowed = right{ok, strings.Join(only, " ")}
		}
		b.allowed[[2]string{topic, group}] = allowed
	}
	switch {
	case topic == "":
		b.refuse(droppedInvalid, "a process span lacks messaging.destination.name")
		return nil
	case !allowed.ok:
		b.refuse(droppedDenied, "user %s may not consume topic %q in group %q", b.sender.Name, topic, group)
		return nil
	}
	out := &attempt{Attempt: *process}
	out.ID, out.Topic = name(a.text("messaging.message.id", "messaging.message_id")), topic
	out.AtMicros, out.DurationMicros = s.at, s.micros
	c := &out.Clues
	c.Trace, c.Span, c.Group, c.Client = s.trace, s.id, group, name(a.text("messaging.client.id", "messaging.client_id"))
	c.MayBe, b.attempts = allowed.groups, append(b.attempts, out)
	return out
}

// groupOfThread returns the group after which the Java remoting client names its consumers' threads, or "". The Java agent reports
// the thread, but not the group.
func groupOfThread(thread string) string {
	const cutAt = 100 // the client shortens longer names
	rest, ok := strings.CutPrefix(thread, "ConsumeMessageThread_")
	if end := strings.LastIndexByte(rest, '_'); ok && end > 0 && end < cutAt {
		return rest[:end]
	}
	return ""
}

// addLog keeps a record that was logged within a span, if it has an exception or the severity of an error.
func (b *batch) addLog(in *logsv1.LogRecord) {
	p := &part{trace: traceID(in.TraceId), parent: spanID(in.SpanId), at: b.micros(in.TimeUnixNano, in.ObservedTimeUnixNano)}
	a, severity := attributes(in.Attributes), in.SeverityNumber
	if severity == 0 && (strings.EqualFold(in.SeverityText, "error") || strings.EqualFold(in.SeverityText, "fatal")) {
		severity = logsv1.SeverityNumber_SEVERITY_NUMBER_ERROR
	}
	e := exceptionOf(a, trail.ErrorLogged, textOf(in.Body), p.at)
	isException := e.kind+e.message+e.stack != ""
	if p.parent == 0 || severity < logsv1.SeverityNumber_SEVERITY_NUMBER_ERROR &&
		(!isException || severity != 0 && severity < logsv1.SeverityNumber_SEVERITY_NUMBER_WARN) {
		return
	}
	if !isException {
		e.source, e.message, e.detail = trail.ErrorInText, strings.Trim(e.detail+": "+a.text("err", "error"), ": "), ""
	}
	if file := a.text("code.file.path", "code.filepath"); file != "" {
		e.logged = frame{a.text("code.function.name", "code.function"), file, a.text("code.line.number", "code.lineno")}
	}
	p.raw, b.orphans = []*rawError{e}, append(b.orphans, p)
}

// fold adds each span to the attempt above it. A span whose ancestors leave the request becomes part of an orphan.
func (b *batch) fold() {
	byID := make(map[[2]uint64]*span, len(b.spans))
	for _, s := range b.spans {
		byID[[2]uint64{s.trace[1], s.id}] = s
	}
	// Spans are exported when they end, so the outermost come last.
	for i := len(b.spans) - 1; i >= 0; i-- {
		s, top := b.spans[i], b.spans[i]
		for range maxDepth {
			parent := byID[[2]uint64{top.trace[1], top.parent}]
			if top.entry || parent == nil {
				break
			}
			top = parent
		}
		switch {
		case top.attempt != nil:
			top.attempt.add(s)
		case !top.entry && top.parent != 0:
			if top.orphan == nil {
				top.orphan = &part{trace: top.trace, parent: top.parent, at: top.at}
				b.orphans = append(b.orphans, top.orphan)
			}
			top.orphan.add(s)
		}
	}
}

func (p *part) add(s *span) {
	if s.attempt == nil && len(p.spans) < maxSpanIDs {
		p.spans = append(p.spans, s.id)
	}
	if s.call != "" && s.micros >= p.callMicros {
		p.call, p.callMicros = s.call, s.micros
	}
	p.raw = append(p.raw, s.errors[:min(len(s.errors), maxRawErrors-len(p.raw))]...)
}
