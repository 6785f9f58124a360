package verdict

import (
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Wait is the time for which a message of a topic with priorities waited, until a group was handed it or until now.
type Wait struct {
	Topic                string // that it was sent to
	Retry                bool   // it stands in the group's retry topic, behind all else
	FromMicros, ToMicros int64
	Over                 bool // else it waits still
}

// waitLeast is for how long a message must have waited to be worth a word.
const waitLeast = 1_000_000 // µs

// WaitOf tells how long the copy that decides waited for a group to take it. ok is false when it did not, or not long.
func WaitOf(v *Verdict, life *trail.Lifecycle, nowMicros int64) (w Wait, ok bool) {
	m := copyAt(life, &v.Where)
	if m == nil || m.Hidden() || m.Dead() {
		return w, false
	}
	w = Wait{Topic: m.UserTopic(), Retry: m.Owner() != "", FromMicros: m.AppendedMicros}
	for i := range life.Deliveries {
		d := &life.Deliveries[i]
		if d.Group == v.Group && m.In(d.Broker, d.Topic, d.QueueID, d.From, d.To) && !PassesOver(d, m) &&
			(!w.Over || d.SentMicros < w.ToMicros) {
			w.ToMicros, w.Over = d.SentMicros, true
		}
	}
	if !w.Over && (v.State == Waiting || v.State == Offline) {
		w.ToMicros = nowMicros
	}
	return w, w.ToMicros-w.FromMicros >= waitLeast
}

func copyAt(life *trail.Lifecycle, at *Place) *trail.Message {
	for i := range life.Messages {
		m := &life.Messages[i]
		if m.Broker == at.Broker && m.Topic == at.Topic && m.Position == at.Position {
			return m
		}
	}
	return nil
}

// Overtaken adds which messages a group was handed while this one waited: of the priorities that come before its own.
func (v *Verdict) Overtaken(w Wait, order string, taken []trail.TakenOfQueue) {
	var others []int32
	for _, t := range taken {
		if w.Retry || Before(order, t.QueueID, v.Where.QueueID) {
			others = append(others, t.QueueID)
		}
	}
	if len(others) == 0 {
		return
	}
	waited := w.ToMicros - w.FromMicros
	e := fact("overtaken", w.ToMicros, "time", Span(waited), "timeMicros", waited, "priorities", Priorities(others))
	if !w.Over {
		e.AtMicros = 0
	}
	v.Evidence = append(v.Evidence, e)
	slices.SortStableFunc(v.Evidence, inTime)
}

// Before says that messages of one queue are delivered before those of another one.
func Before(order string, queue, other int32) bool {
	if order == inspect.ZeroFirst {
		return queue < other
	}
	return queue > other
}

// Priorities lists those of some queues, each once: 7, 8, 9.
func Priorities(queues []int32) string {
	slices.Sort(queues)
	var words []string
	for _, q := range slices.Compact(queues) {
		words = append(words, strconv.Itoa(int(q)))
	}
	return strings.Join(words, ", ")
}
