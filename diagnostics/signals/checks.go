package signals

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits on the transactions that are followed.
const (
	maxChecked   = 10_000
	maxProducers = 500
)

// checks counts transaction checks. The step that commits or rolls back a transaction names only the position of its
// half message, so the producer group of each checked transaction is remembered until that step arrives.
type checks struct {
	counts  map[producerKey]*Checks
	checked map[halfKey]producerKey
}

type producerKey struct{ broker, group string }

type halfKey struct {
	broker   string
	position int64
}

// Step implements trail.Sink.
func (r *Recorder) Step(row *trail.StoredStep) {
	s, c := &row.Step, &r.checks
	switch s.Name {
	case trail.StepCheck:
		count := c.count(producerKey{s.Broker, clip(s.Group)})
		if count == nil {
			r.untracked++
			return
		}
		count.Sent++
		if s.Attempt > 2 {
			count.Repeated++
		}
		if s.Client == "" {
			count.NoClient++
		}
		if c.checked == nil || len(c.checked) >= maxChecked {
			c.checked = map[halfKey]producerKey{} // at the limit, decisions on older checks go uncounted
		}
		c.checked[halfKey{count.Broker, s.Place}] = producerKey{count.Broker, count.Producer}
	case trail.StepCommit, trail.StepRollback, trail.StepDiscard:
		key, ok := c.checked[halfKey{s.Broker, s.Place}]
		delete(c.checked, halfKey{s.Broker, s.Place})
		if ok && s.Name != trail.StepDiscard {
			if count := c.count(key); count != nil {
				count.Decided++
			}
		}
	}
}

func (c *checks) count(key producerKey) *Checks {
	count := c.counts[key]
	if count == nil && len(c.counts) < maxProducers {
		if c.counts == nil {
			c.counts = map[producerKey]*Checks{}
		}
		count = &Checks{Producer: strings.Clone(key.group), Broker: strings.Clone(key.broker)}
		c.counts[producerKey{count.Broker, count.Producer}] = count
	}
	return count
}

func (c *checks) close() (all []Checks) {
	for _, count := range c.counts {
		all = append(all, *count)
	}
	clear(c.counts)
	slices.SortFunc(all, func(a, b Checks) int {
		return cmp.Or(cmp.Compare(a.Producer, b.Producer), cmp.Compare(a.Broker, b.Broker))
	})
	return all
}
