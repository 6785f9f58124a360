package engine

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// TestAnEndedProblemIsInThePast runs a fault from 60 s to 180 s, with a straggler each minute afterward.
func TestAnEndedProblemIsInThePast(t *testing.T) {
	const from, until = 60, 180
	events := func(seconds int) int64 {
		return int64(50*(min(max(seconds, from), until)-from) + max(0, seconds-until)/60)
	}
	deadLetters := func(s *Snapshot, seconds int) {
		within := func(d time.Duration) int64 { return events(seconds) - events(seconds-int(d.Seconds())) }
		newest := min(seconds, until) + max(0, seconds-until)/60*60
		s.Groups[0].Dead = []inspect.Dead{{Total: events(seconds), Recent: within(inspect.DeadRecent), Latest: within(inspect.DeadLatest),
			Current: within(inspect.DeadCurrent), NewestAt: start.UnixMilli() + int64(newest)*1000, Windowed: true}}
	}
	for rule, fault := range map[string]func(*Snapshot, int){
		"many-dead-letters": deadLetters,
		"many-retries":      nodes(func(n *Node, seconds int) { n.Out[0].Retries = events(seconds) }),
		"sends-fail":        nodes(func(n *Node, seconds int) { n.Sends.Failed = uint64(events(seconds)) }),
		"sends-slow":        nodes(func(n *Node, seconds int) { n.Sends.Slow = uint64(events(seconds)) }),
		"clients-refused":   nodes(func(n *Node, seconds int) { n.Closed = int64(50 * (min(max(seconds, from), until) - from)) }),
		"disk-nearly-full": nodes(func(n *Node, seconds int) {
			if seconds >= from && seconds <= until {
				n.DiskFree = 1e9
			}
		}),
	} {
		settings := slices.DeleteFunc(Defaults(), func(s Setting) bool { return s.Rule != rule })
		settings[0].Hold = time.Minute
		book, trends, ongoing := NewBook(settings, 5*time.Minute, nil), NewTrends(), Alarm{}
		for seconds := 0; seconds <= until+130; seconds += 10 {
			s := healthy(seconds)
			fault(s, seconds)
			book.Step(s.At, Evaluate(s, trends, settings))
			if seconds < until || seconds > until && seconds < until+30 {
				continue
			}
			a, l := book.all()[0], catalog.Locale{}
			if seconds == until {
				if ongoing = *a; a.State != Firing || a.HasEnded() {
					t.Errorf("%s during the fault: %+v", rule, a)
				}
				continue
			}
			if end := time.UnixMilli(a.Ended).Sub(start); a.State != Firing || (end-until*time.Second).Abs() > evalInterval {
				t.Errorf("%s is %s at %d s, and ended at %v", rule, a.State, seconds, end)
			}
			summary := a.Summary(l)
			if a.Title(l) == ongoing.Title(l) || a.FirstStep(l) == ongoing.FirstStep(l) || !strings.Contains(summary, l.Time(a.Ended*1000)) ||
				strings.Contains(summary, " is ") || strings.Contains(summary, " are ") {
				t.Errorf("%s at %d s: %s. %s. %s", rule, seconds, a.Title(l), summary, a.FirstStep(l))
			}
		}
	}
}
