package consumption

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// offsetsTimeout is how long a broadcasting consumer may take to report its offsets.
const offsetsTimeout = 3 * time.Second

// A BroadcastProgress asks the connected consumers of a broadcasting group for their offsets, which they keep to themselves.
// It serves one request, and is not safe for concurrent use.
type BroadcastProgress struct {
	c         *call.Call
	group     string
	asked     bool
	consumers []broadcaster // without those that have responded that they cannot report their offsets
}

// A broadcaster is a consumer with its response.
type broadcaster struct {
	*inspect.Member
	silent bool // it has not reported its offsets this time
	queues []api.RunningQueue
}

// NewBroadcastProgress returns the progress of a group. It does not contact the consumers yet.
func NewBroadcastProgress(c *call.Call, group string) *BroadcastProgress {
	return &BroadcastProgress{c: c, group: group}
}

// Refresh makes the next call of Obstacle ask the consumers again.
func (p *BroadcastProgress) Refresh() { p.asked, p.consumers = false, nil }

// Obstacle describes a consumer that may not have finished a message. It returns "" if there is none.
func (p *BroadcastProgress) Obstacle(at *verdict.Location) (text string) {
	if !p.asked {
		p.ask()
	}
	for _, b := range p.consumers {
		if why := b.whyUnfinished(at); why != "" {
			text = max(text, fmt.Sprintf("the consumer %s %s", problem.Clip(b.ClientID), why)) // max makes the choice deterministic
		}
	}
	return text
}

// whyUnfinished returns "" if the consumer is past a message, or does not subscribe to its topic.
func (b broadcaster) whyUnfinished(at *verdict.Location) string {
	i := slices.IndexFunc(b.queues, func(q api.RunningQueue) bool {
		return q.Broker == at.Broker && q.Topic == at.Topic && q.QueueID == at.QueueID && !q.Dropped
	})
	switch {
	case !slices.ContainsFunc(b.Subscriptions, func(s inspect.Subscription) bool { return s.Topic == at.Topic }):
		return ""
	case b.silent:
		return "has not reported its offsets"
	case i < 0: // it gets every queue, but has yet to rebalance
		return "has not started to read its queue"
	case b.queues[i].Committed <= at.QueueOffset:
		return "reports that it has not finished it"
	}
	return ""
}

// ask collects the offsets. Like pollConsumers, it sends nothing from a read-only console.
func (p *BroadcastProgress) ask() {
	p.asked = true
	if p.c.Operator == nil || p.c.ReadOnlyReason() != "" {
		return
	}
	g, _ := p.c.Broker.InspectGroup(p.group)
	var members []*inspect.Member
	for i := range g.Members {
		// An application that pulls by itself need not ever move its offsets.
		if m := &g.Members[i]; m.ConsumeType != "CONSUME_ACTIVELY" {
			members = append(members, m)
		}
	}
	var adding sync.Mutex
	forEachConsumer(members, cached.PollConcurrency, func(m *inspect.Member) {
		if b, canReport := p.askOne(m); canReport {
			adding.Lock()
			defer adding.Unlock()
			p.consumers = append(p.consumers, b)
		}
	})
}

func (p *BroadcastProgress) askOne(m *inspect.Member) (b broadcaster, canReport bool) {
	var response []byte
	var err error
	operator, responded := p.c.Operator, make(chan struct{})
	go func() { // it may outlive the request, until the request to the client times out
		defer close(responded)
		response, err = operator.RunningInfo(&api.AskRunning{Group: p.group, Client: m.ClientID})
	}()
	select {
	case <-responded:
		return broadcasterOf(m, response, err)
	case <-time.After(offsetsTimeout):
		return broadcaster{Member: m, silent: true}, true
	}
}

// broadcasterOf interprets a consumer's response.
func broadcasterOf(m *inspect.Member, response []byte, err error) (b broadcaster, canReport bool) {
	switch {
	case err != nil:
		return b, false
	case len(response) == 0: // the Go client responds like that from about 10 s to 20 s after its start
		return broadcaster{Member: m, silent: true}, true
	}
	running, err := ParseRunningInfo(response)
	return broadcaster{Member: m, queues: running.Queues}, err == nil
}
