package journey

import (
	"cmp"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Kinds of stops.
const (
	Sent    = "sent"
	Refused = "refused"
)

// A Stop is one send of a message with the key, or one rejected send.
type Stop struct {
	// Kind distinguishes a stored message from a rejected send.
	Kind string `json:"kind"`
	// AtMicros is when the message was stored or rejected.
	AtMicros  int64  `json:"atMicros"`
	GapMicros int64  `json:"gapMicros"` // since the previous stop; 0 for the first
	ID        string `json:"id"`        // empty for a rejection; several stops can share an ID
	// Broker is the broker group that stored the message.
	Broker string `json:"broker"`
	// Topic is the topic that it was sent to.
	Topic string `json:"topic"`
	// QueueID is its queue in that topic.
	QueueID int32 `json:"queueId"`
	// Tag is the message's tag.
	Tag      string `json:"tag"`
	Producer string `json:"producer"` // client ID
	Copies   int    `json:"copies"`   // stored copies, including retries and dead letters
	Text     string `json:"text"`     // the reason for a rejection
	// Judged reports whether Verdicts is complete. It is false for older stops, whose verdicts are not looked up, if
	// the lookup fails, and if the current state of the message's broker group is unknown.
	Judged bool `json:"judged"`
	// Verdicts holds the message's state in each consumer group.
	Verdicts []verdict.Verdict `json:"verdicts"`
	// Send is the number of this send among those of its message ID, from 1. It is 0 if its verdicts were not looked up.
	Send int `json:"send"`
	// Cause is the message whose handler has sent this one. It is absent if that is not known.
	Cause *Cause `json:"cause,omitempty"`
	// Field is the field in which the message has the value as a business ID. It is absent if the value is one of its keys.
	Field string `json:"field,omitempty"`
	// OtherForm reports that the message has the value with another prefix, and is inferred to belong to the same case.
	OtherForm bool `json:"otherForm,omitempty"`

	first    trail.Message
	visible  *trail.Message // the first copy in the topic itself; nil while it is a scheduled or half message
	holdings []holding
}

// Judge sets the stop's verdicts, selecting them from the verdicts for all sends of its message ID.
func (s *Stop) Judge(sends []verdict.Send, verdicts []verdict.Verdict, life *trail.Lifecycle) {
	for i := range sends {
		if !slices.ContainsFunc(sends[i].Copies(), func(m trail.Message) bool {
			return m.Broker == s.first.Broker && m.Position == s.first.Position
		}) {
			continue
		}
		s.Judged = life.Coverage.CurrentState(s.Broker).Holds()
		s.Send, s.holdings = sends[i].Number, holdingsOf(sends[i].Copies(), life)
		for _, v := range verdicts {
			if v.Send == sends[i].Number {
				s.Verdicts = append(s.Verdicts, v)
			}
		}
	}
}

func (s *Stop) verdictOf(group string) *verdict.Verdict {
	if i := slices.IndexFunc(s.Verdicts, func(v verdict.Verdict) bool { return v.Group == group }); i >= 0 {
		return &s.Verdicts[i]
	}
	return nil
}

// A Journey is the history of a key.
type Journey struct {
	Stops []Stop `json:"stops"`
	Notes []Note `json:"notes"`
}

// Of builds a journey from the stored copies that have the key and from the rejections that name it.
func Of(found []trail.Message, rejected []trail.Event) Journey {
	j := Journey{Stops: []Stop{}, Notes: []Note{}}
	oldest := slices.Clone(found)
	slices.SortStableFunc(oldest, func(a, b trail.Message) int {
		return cmp.Or(cmp.Compare(a.AppendedMicros, b.AppendedMicros), cmp.Compare(a.Position, b.Position))
	})
	byID := map[string][]trail.Message{}
	for _, m := range oldest {
		byID[m.ID] = append(byID[m.ID], m)
	}
	for _, copies := range byID {
		for _, s := range verdict.Sends(&trail.Lifecycle{Messages: copies}) {
			m := s.Copies()[0]
			stop := Stop{Kind: Sent, AtMicros: m.AppendedMicros, ID: m.ID, Broker: m.Broker, Topic: m.UserTopic(),
				QueueID: m.QueueID, Tag: m.Tag, Producer: m.ProducerClient, Copies: len(s.Copies()), Field: m.MatchedField, first: m}
			if m.Hidden() {
				stop.QueueID = m.RealQueueID
			}
			if i := slices.IndexFunc(s.Copies(), func(c trail.Message) bool { return c.Topic == stop.Topic }); i >= 0 {
				stop.visible = &s.Copies()[i]
			}
			j.Stops = append(j.Stops, stop)
		}
	}
	for _, h := range rejected {
		j.Stops = append(j.Stops, Stop{Kind: Refused, AtMicros: h.AtMicros, Topic: h.Topic, Producer: h.Client,
			Text: h.Text})
	}
	slices.SortStableFunc(j.Stops, func(a, b Stop) int {
		return cmp.Or(cmp.Compare(a.AtMicros, b.AtMicros), cmp.Compare(a.Broker, b.Broker),
			cmp.Compare(a.first.Position, b.first.Position))
	})
	for i := 1; i < len(j.Stops); i++ {
		j.Stops[i].GapMicros = j.Stops[i].AtMicros - j.Stops[i-1].AtMicros
	}
	return j
}

// Annotate adds the causes and the notes, after the stops have been judged. topics must have the stops' topics and, if no
// group reads one of those, all others that this node knows.
func (j *Journey) Annotate(topics []inspect.Topic, c *trail.Coverage, nowMicros int64) {
	j.findCauses()
	j.findDuplicates()
	j.findOvertaking(nowMicros)
	j.findRemoved(c.Removals)
	if c.CurrentState("").Holds() {
		j.findUnreadTopics(topics)
	}
}

// MostUrgent returns the verdict that most needs attention, or nil if all groups have finished the messages.
func (j *Journey) MostUrgent() *verdict.Verdict {
	var all []verdict.Verdict
	for i := range j.Stops {
		all = append(all, j.Stops[i].Verdicts...)
	}
	return verdict.MostUrgent(all)
}

// Summary returns a note with the numbers of sent and rejected messages. Without a proof that the search was complete,
// they are only lower bounds.
func (j *Journey) Summary(complete trail.Proof) Note {
	sent := 0
	for i := range j.Stops {
		if j.Stops[i].Kind == Sent {
			sent++
		}
	}
	n := Note{Code: "counted", IDs: []string{}, Values: catalog.Values("sent", sent, "rejected", len(j.Stops)-sent)}
	if len(j.Stops) > sent {
		n.Values["rejections"] = "phrase.rejected"
	}
	if !complete.Holds() {
		n.Code = "at-least"
		if sent == 0 {
			n.Code = "uncounted"
		}
		maps.Copy(n.Values, verdict.GapValues(complete.Gap()))
	}
	n.Localize(catalog.Locale{})
	return n
}
