package reconciliation

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/diagnostics/review"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

// compareReview checks that a review of the period does not contradict the reconciled messages.
func compareReview(t *testing.T, store *clickhouse.Reader, q reconcile.Query, all []reconcile.Message) {
	r, err := review.Run(trail.Pin(t.Context()), store, review.Query{FromMicros: q.FromMicros, ToMicros: q.ToMicros, Group: q.Group.Name,
		Topic: q.Topic, Late: review.MinLate, Now: time.UnixMicro(q.ToMicros).Add(time.Hour), ReplayFor: time.Hour,
		Groups: []inspect.Group{q.Group}, Findings: &findings.Report{}})
	must(t, err)
	effects := map[string]map[string]bool{review.Late: {}, review.Redelivered: {}}
	must(t, r.Affected(trail.Pin(t.Context()), func(m *review.Message) error {
		if effects[m.Effect] != nil {
			effects[m.Effect][m.ID] = true
		}
		return nil
	}))
	for _, n := range r.Notes {
		if n.Code == "lookup-failed" {
			t.Error(n.Text)
		}
	}
	copies := map[string]int{}
	for i := range all {
		copies[all[i].ID]++
	}
	for i := range all {
		m := &all[i]
		late, again := effects[review.Late][m.ID], effects[review.Redelivered][m.ID]
		switch {
		case copies[m.ID] > 1: // a review names a message only by its ID
		case m.Row == reconcile.Filtered && (late || again),
			m.Row == reconcile.Once && m.Reason == reconcile.FirstAttempt && again,
			m.Row == reconcile.Repeated && m.Reason == reconcile.Reset && !again:
			t.Errorf("%s: the review has late: %v and redelivered: %v for %+v", q.Topic, late, again, *m)
		}
	}
	t.Logf("%s: the review has %d late and %d redelivered", q.Topic, len(effects[review.Late]), len(effects[review.Redelivered]))
}
