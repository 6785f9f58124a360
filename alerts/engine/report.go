package engine

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// Limits of what a node reports about consumer groups. They keep a report well below the size of one frame.
const (
	maxReportedGroups = 5000
	maxQueuesPerGroup = 64     // per consumer group
	maxReportedQueues = 15_000 // in total; beyond this, each group reports only its worst queue
)

// problemScores rate a consumer group for each kind of problem. A higher score is worse, and 0
// means no problem.
var problemScores = []func(g *Group, now time.Time) float64{
	func(g *Group, _ time.Time) float64 { return float64(g.Deleted) },
	func(g *Group, _ time.Time) float64 { recent, _ := countDeadLetters(g); return recent },
	func(g *Group, now time.Time) (soon float64) {
		for _, d := range g.Dead {
			if left := time.UnixMilli(d.DeletesAt).Sub(now); d.DeletesAt != 0 && left < 48*time.Hour {
				soon = max(soon, 1/max(left.Seconds(), 1))
			}
		}
		return soon
	},
	func(g *Group, _ time.Time) float64 {
		if !g.Consistent {
			return 1
		}
		return float64(len(g.SharedIDs) + len(g.Unordered))
	},
	func(g *Group, now time.Time) float64 {
		if age := now.Sub(time.UnixMilli(g.OldestWaiting)); g.OldestWaiting != 0 && age > time.Minute {
			return age.Seconds()
		}
		return 0
	},
	func(g *Group, _ time.Time) float64 {
		if g.Online && g.LagMessages < 1000 {
			return 0
		}
		return float64(g.LagMessages)
	},
}

// Report selects the consumer groups that a node reports to the alert coordinator, and modifies all in doing so. If
// there are more than maxReportedGroups, it takes the worst groups for each kind of problem in turn, so thousands of
// lagging groups cannot hide one that loses messages. In the returned Limit, Used counts all groups with a problem,
// including those that were left out.
func Report(all []Group, now time.Time) ([]Group, Limit) {
	all = slices.DeleteFunc(all, func(g Group) bool {
		dead := slices.ContainsFunc(g.Dead, func(d inspect.Dead) bool { return d.Total > 0 })
		alike := g.Consistent && len(g.SharedIDs)+len(g.Unordered) == 0
		return g.System || g.LagMessages == 0 && g.Deleted == 0 && alike && !dead
	})
	// A group's rank is its best position in the ranking for any one problem.
	ranks, limit := map[string]int{}, Limit{Name: "alert-groups", Max: maxReportedGroups}
	type rated struct {
		name   string
		rating float64
	}
	for _, rate := range problemScores {
		var troubled []rated
		for i := range all {
			if rating := rate(&all[i], now); rating > 0 {
				troubled = append(troubled, rated{all[i].Name, rating})
			}
		}
		slices.SortStableFunc(troubled, func(a, b rated) int { return cmp.Compare(b.rating, a.rating) })
		for i, g := range troubled {
			ranks[g.name] = min(cmp.Or(ranks[g.name], i+1), i+1)
		}
	}
	limit.Used = int64(len(ranks))
	rank := func(g *Group) int { return cmp.Or(ranks[g.Name], len(all)+1) }
	order := make([]*Group, len(all))
	for i := range all {
		order[i] = &all[i]
	}
	slices.SortFunc(order, func(a, b *Group) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(b.LagMessages, a.LagMessages))
	})
	var reported []Group
	queuesLeft := maxReportedQueues
	for _, g := range order[:min(len(order), maxReportedGroups)] {
		g.Queues = worstQueues(g.Queues, min(max(queuesLeft, 1), maxQueuesPerGroup))
		g.PastPauses = lastEnded(g.PastPauses)
		queuesLeft -= len(g.Queues)
		reported = append(reported, *g)
	}
	return reported, limit
}

// Abridge keeps only one queue of each topic for the unused groups, which have a backlog in all of them for good. Users' rules still
// need their totals and their topics.
func Abridge(all []Group, unused map[string]findings.UnusedGroup) {
	for i := range all {
		g := &all[i]
		if _, ok := unused[g.Name]; ok && !g.Online {
			g.Queues = slices.DeleteFunc(g.Queues, func(q inspect.GroupQueue) bool { return q.Lag == 0 })
			g.Queues = slices.CompactFunc(g.Queues, func(a, b inspect.GroupQueue) bool { return a.Topic == b.Topic })
		}
	}
}

// lastEnded returns only the pause that ended last, which is all that the rules need.
func lastEnded(past inspect.Pauses) inspect.Pauses {
	if len(past) == 0 {
		return nil
	}
	return inspect.Pauses{slices.MaxFunc(past, func(a, b inspect.Pause) int { return cmp.Compare(a.Until, b.Until) })}
}

// worstQueues returns up to n queues with a backlog: the longest blocked ones first, then the largest.
func worstQueues(queues []inspect.GroupQueue, n int) []inspect.GroupQueue {
	queues = slices.DeleteFunc(queues, func(q inspect.GroupQueue) bool { return q.Lag == 0 })
	blockedSince := func(q *inspect.GroupQueue) int64 {
		if !isBlocked(q) {
			return math.MaxInt64
		}
		return q.Head.Since
	}
	slices.SortStableFunc(queues, func(a, b inspect.GroupQueue) int {
		return cmp.Or(cmp.Compare(blockedSince(&a), blockedSince(&b)), cmp.Compare(b.Lag, a.Lag))
	})
	return queues[:min(len(queues), n)]
}

// RetryFilter keeps groups whose retries are long past out of a node's reports. The zero value is ready to use.
type RetryFilter struct {
	seen map[string]retriesSeen
}

type retriesSeen struct {
	count   int64
	changed time.Time
}

// Recent returns the groups that had a retry recently enough to matter to a rule.
func (f *RetryFilter) Recent(all []Out, now time.Time) (recent []Out) {
	seen := make(map[string]retriesSeen, len(all))
	for _, o := range all {
		s := f.seen[o.Group]
		if s.count != o.Retries {
			s = retriesSeen{o.Retries, now}
		}
		seen[o.Group] = s
		if now.Sub(s.changed) < 2*rules.Deliveries.Window {
			recent = append(recent, o)
		}
	}
	f.seen = seen
	return recent
}
