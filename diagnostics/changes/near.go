package changes

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	nearWindow = 2 * time.Minute // how long a change can take to show its effect
	maxNear    = 3
)

// Near returns up to three changes that happened shortly before a time, or within its uncertainty, nearest first. It
// skips alerts, which are effects and not causes.
func Near(all []Change, at, within int64) []Change {
	var near []Change
	for _, c := range all {
		if c.Kind == alertFired || c.Kind == alertResolved {
			continue
		}
		if c.AtMicros >= at-max(nearWindow.Microseconds(), within) && c.AtMicros < at+within {
			near = append(near, c)
		}
	}
	slices.SortStableFunc(near, func(a, b Change) int {
		return cmp.Or(cmp.Compare(apart(&a, at), apart(&b, at)), cmp.Compare(a.follows(), b.follows()),
			cmp.Compare(abs(at-a.AtMicros), abs(at-b.AtMicros)))
	})
	return near[:min(len(near), maxNear)]
}

// apart returns the distance from at in units of burstWindow. A finer order is meaningless, because the clocks of
// nodes and tools differ.
func apart(c *Change, at int64) int64 { return abs(at-c.AtMicros) / burstWindow.Microseconds() }

// follows ranks kinds that are often the effect of another change after their likely causes. For example, a deployment
// stops and starts consumers.
func (c *Change) follows() int {
	switch c.Kind {
	case trail.KindDeploy, "reset", "config":
		return 0
	case Joined, Left, "start", "stop":
		return 2
	}
	return 1
}

func abs(v int64) int64 { return max(v, -v) }
