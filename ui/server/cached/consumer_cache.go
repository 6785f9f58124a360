package cached

import (
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/groups"
)

// While a group's page is open, its consumers are polled in the background for their processing times.
const (
	maxPolledConsumers = 32 // consumers of one group per poll
	PollConcurrency    = 4
	pollInterval       = 30 * time.Second
	pollResultTTL      = 2 * time.Minute
	pollRetryInterval  = 10 * time.Minute // for a consumer whose last poll failed
	maxCachedConsumers = 10_000           // consumers in the cache
)

// Consumers holds the results of recent polls. The zero value is ready to use.
type Consumers struct {
	mu      sync.Mutex
	results map[[2]string]groups.SelfReport // by group and client ID
	polling map[string]bool                 // groups with a poll in progress
}

// Recent returns the successful, unexpired results for a group's consumers.
func (a *Consumers) Recent(g *inspect.Group) map[string]groups.SelfReport {
	a.mu.Lock()
	defer a.mu.Unlock()
	out, now := map[string]groups.SelfReport{}, time.Now()
	for i := range g.Members {
		id := g.Members[i].ClientID
		if one, ok := a.results[[2]string{g.Name, id}]; ok && one.Failed == "" &&
			now.Sub(time.UnixMilli(one.AtMillis)) < pollResultTTL {
			out[id] = one
		}
	}
	return out
}

// StartPoll returns up to maxPolledConsumers consumers that report processing times and are due for a poll, and marks
// the group as being polled if there are any. It returns nil if a poll is already in progress.
func (a *Consumers) StartPoll(g *inspect.Group) (members []*inspect.Member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.polling[g.Name] {
		return nil
	}
	now := time.Now()
	for i := range g.Members {
		m := &g.Members[i]
		one, known := a.results[[2]string{g.Name, m.ClientID}]
		wait := pollInterval
		if one.Failed != "" {
			wait = pollRetryInterval
		}
		old := !known || now.Sub(time.UnixMilli(one.AtMillis)) >= wait
		if old && ReportsTimes(m) && len(members) < maxPolledConsumers {
			members = append(members, m)
		}
	}
	if len(members) > 0 {
		if a.results == nil {
			a.results, a.polling = map[[2]string]groups.SelfReport{}, map[string]bool{}
		}
		a.polling[g.Name] = true
	}
	return members
}

func (a *Consumers) Put(group, id string, one groups.SelfReport) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.results) >= maxCachedConsumers {
		clear(a.results)
	}
	a.results[[2]string{group, id}] = one
}

func (a *Consumers) FinishPoll(group string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.polling, group)
}

// ReportsTimes reports whether a consumer reports its processing time. Java clients do. The Go
// client puts its pull latency in that field.
func ReportsTimes(m *inspect.Member) bool { return m.Language == "JAVA" }
