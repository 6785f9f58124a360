package receiver

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	logsv1 "go.opentelemetry.io/proto/otlp/logs/v1"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Sampling drops most spans, but no log records. A record that names its message is therefore a report by itself.

const (
	maxNamed = 64 // messages that one log record names
	// spanWait is how long a record whose span is sampled waits for that span. SDKs export spans every 5 s.
	spanWait = 10 * time.Second
	// topicWait is how long the trail is searched for a named message.
	topicWait = 45 * time.Second

	flagSampled = 1
)

var (
	// messageID matches the IDs of the remoting clients over IPv4 and IPv6, and of the gRPC clients.
	messageID = regexp.MustCompile(`\b(?:[0-9A-F]{32}|[0-9A-F]{34}|[0-9A-F]{56})\b`)
	// listenerFrame matches the frames from which the Java clients call a handler.
	listenerFrame = regexp.MustCompile(`\tat \S*org\.apache\.rocketmq\.client\.(?:impl\.consumer\.ConsumeMessage|java\.impl\.consumer\.ConsumeTask)`)
)

// A mention says which messages a log record is about.
type mention struct {
	ids        []string
	topic      string        // without its namespace; may be empty
	attempt    trail.Attempt // without a message
	mayConsume func(topic, group string) ([]string, bool)
	due        time.Time // from when the record is stored without its span
}

// addLog keeps a record that has an exception or the severity of an error, if it was logged within a span or names its message.
func (b *batch) addLog(process *trail.Attempt, in *logsv1.LogRecord) {
	p := &part{trace: traceID(in.TraceId), parent: spanID(in.SpanId), at: b.micros(in.TimeUnixNano, in.ObservedTimeUnixNano)}
	a, severity := attributes(in.Attributes), in.SeverityNumber
	if severity == 0 && (strings.EqualFold(in.SeverityText, "error") || strings.EqualFold(in.SeverityText, "fatal")) {
		severity = logsv1.SeverityNumber_SEVERITY_NUMBER_ERROR
	}
	e := exceptionOf(a, trail.ErrorLogged, textOf(in.Body), p.at)
	isException := e.kind+e.message+e.stack != ""
	mayBeWarning := severity == 0 || severity >= logsv1.SeverityNumber_SEVERITY_NUMBER_WARN
	if severity < logsv1.SeverityNumber_SEVERITY_NUMBER_ERROR && (!isException || !mayBeWarning) {
		return
	}
	if ids, topic := messagesNamed(a, e); len(ids) > 0 {
		m := &mention{ids: ids, topic: topic, attempt: *process, mayConsume: b.sender.MayConsume, due: b.now}
		if in.Flags&flagSampled != 0 {
			m.due = b.now.Add(spanWait)
		}
		m.attempt.AtMicros, m.attempt.WithoutSpan = p.at, true
		m.attempt.Clues.Trace, m.attempt.Clues.Span, m.attempt.Clues.Group = p.trace, p.parent, groupOf(a)
		p.mention = m
	} else if p.parent == 0 {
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

// messagesNamed returns the messages whose handler has logged a record. Producers log message IDs too, so an ID in free text counts
// only if the exception was thrown within a handler.
func messagesNamed(a attributes, e *rawError) (ids []string, topic string) {
	if f, ok := trail.ParseListenerFailure(e.detail); ok {
		return []string{name(f.ID)}, f.Topic
	}
	operation := operationOf(a)
	if id := messageIDOf(a); id != "" && (operation == "" || operation == "process") {
		return []string{id}, name(a.text("messaging.destination.name"))
	}
	ids = messageID.FindAllString(e.detail[:min(len(e.detail), 4*maxTextBytes)], maxNamed)
	if len(ids) == 0 || !listenerFrame.MatchString(e.stack) {
		return nil, ""
	}
	slices.Sort(ids)
	return slices.Compact(ids), ""
}

// topicAmong returns the topic from which the message was consumed, or "" if that is unknown. A message that an application has
// forwarded keeps its ID, so it can have several.
func (m *mention) topicAmong(topics []string) string {
	topics = slices.DeleteFunc(slices.Clone(topics), func(t string) bool {
		return m.topic != "" && t != m.topic && !strings.HasSuffix(t, "%"+m.topic)
	})
	if len(topics) != 1 {
		return ""
	}
	return topics[0]
}

// storeMentions adds rows for the log records that name their messages and have found no span. The trail supplies each message's
// topic, on which permissions and masking depend.
func (c *Receiver) storeMentions(ctx context.Context, now time.Time) error {
	var due []*orphan
	var ids []string
	c.mu.Lock()
	for _, o := range c.orphans.all {
		isDue := o.mention != nil && !o.adopted && !o.stored && !now.Before(o.mention.due) && now.Sub(o.mention.due) < topicWait
		if isDue && len(ids) < maxSought {
			due, ids = append(due, o), append(ids, o.mention.ids...)
		}
	}
	c.mu.Unlock()
	if len(due) == 0 {
		return nil
	}
	topics, err := c.o.Topics(ctx, ids)
	if err != nil {
		return err
	}
	for _, o := range due {
		all := c.attemptsOf(o.mention, topics)
		c.mu.Lock()
		for i := range all {
			c.addRows(&all[i], &o.part, o.errors)
			o.stored = true
		}
		c.mu.Unlock()
	}
	c.seal()
	return nil
}

// spansTopics reports whether the named messages are in different topics. A batch never is, so the handler has received only some
// of them, and has probably sent the others.
func (m *mention) spansTopics(topics map[string][]string) bool {
	distinct := map[string]bool{}
	for _, id := range m.ids {
		if topic := m.topicAmong(topics[id]); topic != "" {
			distinct[topic] = true
		}
	}
	return len(distinct) > 1
}

// attemptsOf returns an attempt for each named message whose topic is known and may be consumed by the sender.
func (c *Receiver) attemptsOf(m *mention, topics map[string][]string) (all []trail.Attempt) {
	if m.spansTopics(topics) {
		return nil
	}
	for _, id := range m.ids {
		a := m.attempt
		a.ID, a.Topic, a.Clues.RecordedMicros = id, m.topicAmong(topics[id]), time.Now().UnixMicro()
		if a.Topic == "" {
			continue
		}
		if m.mayConsume != nil {
			only, ok := m.mayConsume(a.Topic, a.Clues.Group)
			if !ok {
				c.warnings.Warn(droppedDenied+" record", time.Minute, "dropped a log record about a topic that its sender may not consume",
					"user", a.ReportedBy, "topic", a.Topic)
				continue
			}
			a.Clues.MayBe = strings.Join(only, " ")
		}
		all = append(all, a)
	}
	return all
}
