package otlp

import (
	"strconv"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Span names and error types that are specific to retries, dead letters, recalls and resends.
const (
	stepRetry  = "retry"
	stepDead   = "dlq"
	stepRecall = "recall"
	stepResend = "resend"
	errorDead  = "max_reconsume_exceeded"
)

// copySpan describes the span of a stored copy.
type copySpan struct {
	step, name, owner, operation string
	kind                         trace.SpanKind
	parent                       trace.SpanID
}

// copyOf describes the span of a stored copy, and sets k.store to that span's ID. For a parked or half copy it also
// sets k.wait. For a fired copy it emits the span of the wait that has just ended.
func (s *Sink) copyOf(k *sampledMessage, m *trail.StoredMessage) copySpan {
	c := copySpan{step: trail.StepStore, name: m.UserTopic(), owner: m.Owner(), kind: trace.SpanKindInternal,
		parent: k.parent}
	key := waitKey{k.id, c.owner, k.attempt}
	k.store = spanID(k.id, c.owner, k.attempt, trail.StepStore)
	if c.owner != "" && k.attempt > 1 {
		c.parent = spanID(k.id, c.owner, k.attempt-1, trail.StepDeliver)
	}
	switch {
	case m.Timing == trail.TimingFired:
		c.step, c.parent = trail.StepFire, spanID(k.id, c.owner, k.attempt, trail.StepSchedule)
		k.store = spanID(k.id, c.owner, k.attempt, trail.StepFire)
		s.emitWait(s.memory.waits[key], m.DueMicros)
	case m.ResentFrom != "":
		c.step, c.kind, c.operation, k.resent = stepResend, trace.SpanKindProducer, "send", true
	case m.Dead():
		c.step = stepDead
	case c.owner != "":
		c.step = stepRetry
	case m.Timing == trail.TimingHalf:
		c.step, c.kind, c.operation = trail.StepHalf, trace.SpanKindServer, "send"
		k.store = spanID(k.id, "", k.attempt, trail.StepHalf)
	default:
		c.kind, c.operation = trace.SpanKindServer, "send"
	}
	if m.Committed() && m.Timing != trail.TimingFired {
		c.parent = spanID(k.id, "", k.attempt, trail.StepCommit)
	}
	if m.Timing == trail.TimingParked || m.Timing == trail.TimingHalf {
		k.wait = &wait{key, positionKey{m.Broker, m.Position}, c.name, m.AppendedMicros, m.AppendedMicros, m.DueMicros,
			m.Node}
		if m.ReceivedMicros > 0 {
			k.wait.begin = m.ReceivedMicros
		}
		k.topic, k.queue = m.RealTopic, m.RealQueueID
	}
	return c
}

// emitWait creates the span for the time that a scheduled copy waited, until end in Unix µs. k is nil if the copy is
// not remembered, which is counted as unmatched.
func (s *Sink) emitWait(k *sampledMessage, end int64) {
	if k == nil {
		s.unmatched.Add(1)
		return
	}
	w := k.wait
	st := s.stub(k, spanID(k.id, w.key.owner, k.attempt, trail.StepSchedule), k.store, trail.StepSchedule,
		trace.SpanKindInternal, w.begin, max(w.begin, end), w.node,
		attribute.String("messaging.consumer.group.name", w.key.owner),
		attribute.Int64("messaging.rocketmq.message.delivery_timestamp", w.due/1000))
	st.Name = validUTF8(trail.StepSchedule + " " + w.origin)
	s.send(st)
}

// stepByPosition creates the spans for a step that identifies its copy by log position. A miss is not counted as
// unmatched, because the position does not reveal whether the message was sampled.
func (s *Sink) stepByPosition(r *trail.StoredStep) {
	k := s.memory.places[positionKey{r.Broker, r.Place}]
	if k == nil {
		return
	}
	r = r.Clone()
	if r.Name == trail.StepCancel {
		s.emitCancel(k, r)
		return
	}
	s.emitDecision(k, r)
}

// emitDecision creates the span of a transaction's decision or check.
func (s *Sink) emitDecision(k *sampledMessage, r *trail.StoredStep) {
	step, kind := r.Name, trace.SpanKindServer
	age := attribute.Int64("rocketmq.transaction.age_ms", max(0, r.AtMicros-k.wait.stored)/1000)
	more := []attribute.KeyValue{age, attribute.String("messaging.client.id", r.Client),
		attribute.String("rocketmq.transaction.decided_by", r.Detail), attribute.String("error.type", r.Error)}
	if r.Name == trail.StepCheck {
		number := strconv.Itoa(int(r.Attempt))
		step, kind, more = step+"#"+number, trace.SpanKindClient,
			append(more, attribute.String("rocketmq.transaction.check", number))
	}
	st := s.stub(k, spanID(k.id, "", k.attempt, step), k.store, r.Name, kind, r.AtMicros, r.AtMicros, "", more...)
	st.Status = statusOf(r)
	s.send(st)
}

func statusOf(r *trail.StoredStep) sdk.Status {
	switch r.Status {
	case "Ok":
		return sdk.Status{Code: codes.Ok}
	case "Error":
		return sdk.Status{Code: codes.Error, Description: validUTF8(r.Error)}
	}
	return sdk.Status{}
}

// emitCancel creates the spans of a canceled wait and of the cancellation.
func (s *Sink) emitCancel(k *sampledMessage, r *trail.StoredStep) {
	s.emitWait(k, min(r.AtMicros, k.wait.due))
	s.send(s.stub(k, spanID(k.id, k.wait.key.owner, k.attempt, trail.StepCancel),
		spanID(k.id, k.wait.key.owner, k.attempt, trail.StepSchedule), stepRecall,
		trace.SpanKindServer, r.AtMicros, r.AtMicros, "", attribute.String("messaging.client.id", r.Client),
		attribute.Int64("messaging.rocketmq.message.delivery_timestamp", k.wait.due/1000)))
}
