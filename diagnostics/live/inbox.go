package live

import (
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
	"github.com/contrailmq/contrail/diagnostics/ledger"
	"github.com/contrailmq/contrail/tracing/trail"
)

// maxInbox limits the events, and the kinds of rejection, that wait for the ledger's goroutine. It empties the inbox
// every second.
const maxInbox = 10_000

// An Inbox collects the ledger's inputs from any goroutine and any replica, whether or not this node leads. The zero
// value is ready to use.
type Inbox struct {
	mu sync.Mutex
	mail
}

type mail struct {
	events     []trail.Event
	rejections map[rejected]ledger.Rejection
	reports    []ledger.Report
	dropped    int
}

// rejected identifies the rejected sends to a topic, or the refused requests of a consumer group.
type rejected struct {
	topic, group string
	code         int
}

// clientEvents are the kinds of events that clients cause in large numbers, and that the ledger does not use.
var clientEvents = []string{"connect", "disconnect"}

// Word implements groups.Observer.
func (*Inbox) Word(e *journal.Event) string {
	return changes.EventText(catalog.Locale{}, &trail.Event{Kind: e.Kind, Text: e.Text, Detail: e.Detail})
}

// Observe implements groups.Observer.
func (b *Inbox) Observe(e *journal.Event) {
	if slices.Contains(clientEvents, e.Kind) {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.events) == maxInbox {
		b.dropped++
		return
	}
	b.events = append(b.events, trail.Event{AtMicros: e.AtMicros, Kind: e.Kind, Topic: strings.Clone(e.Topic),
		Group: strings.Clone(e.Group), Client: e.Client, Text: e.Text, Detail: e.Detail})
}

// AddRejection counts a rejected request, if it stops a producer or a consumer.
func (b *Inbox) AddRejection(x *remoting.Rejection) {
	key := rejected{topic: x.Topic, code: x.Code}
	if x.Stops == remoting.StopsConsuming {
		key = rejected{group: x.Group, code: x.Code}
	}
	if x.Stops == remoting.StopsNothing || key.topic == "" && key.group == "" {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	sum, known := b.rejections[key]
	if !known && len(b.rejections) == maxInbox {
		b.dropped++
		return
	}
	if b.rejections == nil {
		b.rejections = map[rejected]ledger.Rejection{}
	}
	b.rejections[key] = ledger.Rejection{Code: x.Code, Count: sum.Count + 1, Reason: x.Text}
}

func (b *Inbox) addReport(r ledger.Report) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reports = append(b.reports, r)
}

// deliver empties the inbox into a recorder.
func (b *Inbox) deliver(r *ledger.Recorder) {
	b.mu.Lock()
	m := b.mail
	b.mail = mail{}
	b.mu.Unlock()
	for i := range m.events {
		r.Event(&m.events[i])
	}
	for key, x := range m.rejections {
		if key.group != "" {
			r.Refuse(key.group, x)
		} else {
			r.Reject(key.topic, x)
		}
	}
	for _, report := range m.reports {
		r.Report(report)
	}
	r.Untracked(m.dropped)
}
