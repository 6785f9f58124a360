package groups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/diagnostics/verdict"
)

// overtaken returns a sentence about the priority that has waited longest while the trail shows deliveries of higher
// ones. The sentence is empty if none has waited for a step of the ledger, or if the range is in the past.
func overtaken(snap *Snapshot) Sentence {
	if !snap.Current() {
		return Sentence{}
	}
	var waiting []*inspect.GroupQueue
	for i := range snap.Group.Queues {
		if q := &snap.Group.Queues[i]; q.ReadySince > 0 && snap.NowMicros-q.ReadySince*1000 >= ledger.Step.Microseconds() {
			waiting = append(waiting, q)
		}
	}
	slices.SortStableFunc(waiting, func(a, b *inspect.GroupQueue) int {
		return cmp.Compare(a.ReadySince,
			b.ReadySince)
	})
	for _, q := range waiting {
		if s := snap.overtaken(q); s.Code != "" {
			return s
		}
	}
	return Sentence{}
}

// overtaken names the higher priorities that were delivered while the first message of q waited. Retries rank below
// all priorities.
func (snap *Snapshot) overtaken(q *inspect.GroupQueue) Sentence {
	topic, retry := strings.CutPrefix(q.Topic, inspect.PopRetryPrefix(snap.Group.Name))
	order := snap.Priorities[topic]
	if order == "" {
		return Sentence{}
	}
	var others []int32
	for i := range snap.Work.Deliveries {
		d := &snap.Work.Deliveries[i]
		if d.Topic == topic && d.Broker == q.Broker && d.SentMicros > q.ReadySince*1000 && d.Messages > 0 &&
			(retry || verdict.Before(order, d.QueueID, q.QueueID)) {
			others = append(others, d.QueueID)
		}
	}
	if len(others) == 0 {
		return Sentence{}
	}
	code := "help-priority"
	if retry {
		code = "help-priority-retry"
	}
	return newSentence(code, "topic", topic, "priority", q.QueueID, "time",
		snap.NowMicros-q.ReadySince*1000, "others", verdict.Priorities(others))
}
