package consumption

import (
	"slices"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/timelimit"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/verdict"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
)

// offsetsTimeout is how long a broadcasting consumer may take to report its offsets.
const offsetsTimeout = 3 * time.Second

// A BroadcastProgress asks the connected consumers of a broadcasting group for their offsets, which they keep to themselves.
// It serves one request, and is not safe for concurrent use.
type BroadcastProgress struct {
	c       *call.Call
	group   string
	offsets map[string][]api.RunningQueue // by client ID; nil until the consumers have been asked
	silent  map[string]bool               // the clients that do not report their offsets, and are not asked again
}

// NewBroadcastProgress returns the progress of a group. It asks nobody yet.
func NewBroadcastProgress(c *call.Call, group string) *BroadcastProgress {
	return &BroadcastProgress{c: c, group: group, silent: map[string]bool{}}
}

// Refresh makes the next call of Behind ask the consumers again.
func (p *BroadcastProgress) Refresh() { p.offsets = nil }

// Behind returns the ID of a consumer that reports that it has not finished a message, or "" if none does.
func (p *BroadcastProgress) Behind(at *verdict.Location) string {
	if p.offsets == nil {
		p.ask()
	}
	hasYetToFinish := func(q api.RunningQueue) bool {
		isItsQueue := q.Broker == at.Broker && q.Topic == at.Topic && q.QueueID == at.QueueID
		return isItsQueue && !q.Dropped && q.Committed <= at.QueueOffset
	}
	var behind string
	for client, queues := range p.offsets {
		if slices.ContainsFunc(queues, hasYetToFinish) {
			behind = max(behind, client) // max makes the choice deterministic
		}
	}
	return behind
}

// ask collects the offsets. Like pollConsumers, it sends nothing from a read-only console.
func (p *BroadcastProgress) ask() {
	p.offsets = map[string][]api.RunningQueue{}
	if p.c.Operator == nil || p.c.ReadOnlyReason() != "" {
		return
	}
	g, _ := p.c.Broker.InspectGroup(p.group)
	var members []*inspect.Member
	for i := range g.Members {
		// An application that pulls by itself need not ever move its offsets.
		if m := &g.Members[i]; m.ConsumeType != "CONSUME_ACTIVELY" && !p.silent[m.ClientID] {
			members = append(members, m)
		}
	}
	var adding sync.Mutex
	forEachConsumer(members, call.PollConcurrency, func(m *inspect.Member) {
		queues, reported := p.offsetsOf(m.ClientID)
		adding.Lock()
		defer adding.Unlock()
		p.offsets[m.ClientID], p.silent[m.ClientID] = queues, !reported
	})
}

func (p *BroadcastProgress) offsetsOf(client string) (queues []api.RunningQueue, reported bool) {
	operator, responses := p.c.Operator, make(chan []byte, 1)
	go func() { // it may outlive the request, until the broker gives up on the client
		response, err := operator.RunningInfo(&api.AskRunning{Group: p.group, Client: client})
		if err != nil {
			response = nil
		}
		responses <- response
	}()
	select {
	case response := <-responses:
		running, err := ParseRunningInfo(response)
		return running.Queues, err == nil
	case <-time.After(timelimit.Of(offsetsTimeout)):
		return nil, false
	}
}
