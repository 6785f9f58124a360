package reported

import (
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
)

// reports holds attempts by message ID. Only the message "dead" is a dead letter.
type reports map[string][]trail.Attempt

func (r reports) HasReports(context.Context) bool { return true }

func (r reports) Reported(_ context.Context, q trail.AttemptQuery) ([]string, error) {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(r)), func(id string) bool { return q.Dead && id != "dead" }), nil
}

func (r reports) Attempts(context.Context, []string) (map[string][]trail.Attempt, error) {
	all := map[string][]trail.Attempt{}
	for id := range r {
		all[id] = slices.Clone(r[id])
	}
	return all, nil
}

func TestDescribe(t *testing.T) {
	failed := func(group, kind string, n int) []trail.Attempt {
		return slices.Repeat([]trail.Attempt{{Topic: "orders", Groups: []string{group}, DurationMicros: 1000, Call: "GET " + group, CallMicros: 900,
			Errors: []trail.HandlerError{{ID: kind, Type: kind, Message: "card 4111"}}, Clues: trail.Clues{RecordedMicros: time.Now().UnixMicro()}}}, n)
	}
	all := reports{"dead": failed("billing", "NoRate", 3), "retried": failed("billing", "Busy", 4), "other": failed("shipping", "Lost", 9)}
	for _, c := range []struct {
		kind           string
		masked, hidden bool
		value, want    string
	}{
		{kind: findings.DeadLettered, value: "reportedError", want: "NoRate: card 4111"},
		{kind: findings.RetryStorm, value: "reportedError", want: "Busy: card 4111"},
		{kind: findings.RetryStorm, masked: true, value: "reportedError", want: "Busy"},
		{kind: findings.RetryStorm, hidden: true, value: "reportedError"},
		{kind: findings.KindPace, value: "reportedCall", want: "GET billing"},
		{kind: findings.GroupPaused, value: "reportedError"},
	} {
		shared := map[string]string{}
		n, list := &Notes{Trail: all, Masks: func(string) bool { return c.masked }}, []findings.Finding{{Kind: c.kind, Code: c.kind,
			Groups: []string{"billing"}, Values: shared}}
		n.Describe(t.Context(), list, func(string) bool { return !c.hidden })
		f := &list[0]
		if f.Localize(catalog.Locale{}); f.Values[c.value] != c.want || len(shared) > 0 || len(f.Evidence) != min(len(c.want), 1) ||
			c.want != "" && !strings.Contains(f.Evidence[0].Text, c.want) {
			t.Errorf("%+v: %v %+v", c, f.Values, f.Evidence)
		}
	}
}

func TestAnEndedFindingHasTheErrorOfItsTime(t *testing.T) {
	until := time.Now().Add(-3 * time.Hour)
	failed := func(kind string, at time.Time, n int) []trail.Attempt {
		return slices.Repeat([]trail.Attempt{{Topic: "orders", Groups: []string{"billing"}, Errors: []trail.HandlerError{{ID: kind, Type: kind}},
			Clues: trail.Clues{RecordedMicros: at.UnixMicro()}}}, n)
	}
	n := &Notes{Trail: reports{"a": failed("Then", until, 2), "b": failed("Now", time.Now(), 9)}, Masks: func(string) bool { return false }}
	ended := []findings.Finding{{Kind: findings.RetryStorm, Groups: []string{"billing"}, Values: map[string]string{},
		SinceMicros: until.Add(-time.Minute).UnixMicro(), UntilMicros: until.UnixMicro()}}
	if n.DescribeEnded(t.Context(), ended, nil); ended[0].Values[findings.ReportedError] != "Then" {
		t.Errorf("got %v", ended[0].Values)
	}
}
