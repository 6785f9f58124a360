package findings

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func orderByKey(q *inspect.GroupQueue, attempts int32, blocked string) {
	q.ByKey, q.Blocked, q.Head = true, blocked, &inspect.Head{Offset: q.Committed, Client: q.Client, Times: attempts}
}

func TestAFullLookAheadIsOneFinding(t *testing.T) {
	for name, c := range map[string]struct {
		takes       float64
		attempts    int32
		cause, next string
	}{
		"the key is busy":   {0.02, 0, "", "use-more-keys"},
		"its message hangs": {forever, 0, "", OpenMessage},
		"its message fails": {forever, minSamples, "head-failing", Unblock},
	} {
		t.Run(name, func(t *testing.T) {
			w := healthy(t)
			w.takes = always(c.takes)
			w.state = func(g *inspect.Group) {
				for i := range g.Queues {
					orderByKey(&g.Queues[i], c.attempts, inspect.LookAheadLimit)
				}
			}
			w.run(3 * minute)
			all := w.analyzer.Report().Active
			if len(all) != 1 || all[0].Code != LookAheadFull || all[0].Cause.Code != c.cause || all[0].Next.Code != c.next {
				t.Errorf("%+v", all)
			}
		})
	}
}

func TestUnblockNamesTheFailingQueue(t *testing.T) {
	w, advised := healthy(t), false
	w.takes = func(c string, _ int64) float64 { return map[string]float64{"a": 0.02, "b": forever}[c] }
	w.online = []string{"a", "a", "a", "b"}
	w.state = func(g *inspect.Group) {
		orderByKey(&g.Queues[0], 0, inspect.LookAheadLimit)
		orderByKey(&g.Queues[3], minSamples, "")
		for _, f := range InEnglish(w.analyzer.Report().Active) {
			advised = advised || f.Next.Code == Unblock
			if f.Next.Code == Unblock && f.Values["queue"] != "3" {
				t.Fatalf("%s: %+v", f.Code, f.Next)
			}
		}
	}
	w.run(20 * minute)
	if !advised {
		t.Error("no finding advises to unblock")
	}
}
