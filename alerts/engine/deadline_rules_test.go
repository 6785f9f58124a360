package engine

import (
	"cmp"
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/trailtest"
)

// keyTrail has 400 orders that were due half a minute ago, of which the first ones have no payment.
type keyTrail struct {
	deadline.Trail
	t      *testing.T
	missed int
	gaps   []trail.Gap
	err    error
}

func (k *keyTrail) Coverage(_ context.Context, from, to int64) trail.Coverage {
	return trail.Coverage{FromMicros: from, ToMicros: to, Gaps: k.gaps}
}

func (k *keyTrail) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	end := time.Now().Add(-trail.UsualLag - 5*time.Minute).UnixMicro()
	if q.Identify && (q.ToMicros != end || q.ToMicros-q.FromMicros != 60e6) {
		k.t.Errorf("got the scan %+v", q)
	}
	var all []trail.Message
	for i := range 400 {
		m := trail.Message{ID: fmt.Sprint(i), Topic: "orders", Keys: []string{fmt.Sprint("order-", i+1)}, AppendedMicros: end - 30e6 - int64(i)}
		all = append(all, m)
		if m.Topic = "payments"; i >= k.missed {
			all = append(all, m)
		}
	}
	return cmp.Or(k.err, trailtest.ScanSteps(all, q, visit))
}

func (s *site) current() (t deadline.Trail) {
	s.set(func() { t = s.Trail })
	return t
}

func (s *site) Coverage(ctx context.Context, from, to int64) trail.Coverage {
	return s.current().Coverage(ctx, from, to)
}

func (s *site) ScanSteps(ctx context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	return s.current().ScanSteps(ctx, q, visit)
}

func TestDeadlineRules(t *testing.T) {
	withSite(t, nil, func(t *testing.T, s *site) {
		answer := func(k keyTrail) {
			k.t = t
			s.set(func() { s.Trail = &k })
			after(30 * time.Second)
		}
		s.set(func() {
			s.policy = loadPolicy(t, policy.Rule{Name: "unpaid", Type: "trail", Event: "unmatched", Topic: "orders",
				OtherTopic: "payments", Within: "5m", Window: "1m", Threshold: "1%"})
		})
		gap := []trail.Gap{{Code: trail.GapBehind}}
		answer(keyTrail{missed: 100, gaps: gap}) // the gap may hide the keys
		s.wantFiring(t)
		s.wantNoData(t, NoDataTrailGap)
		answer(keyTrail{missed: 5})
		const firing = "major 5 of 400 messages of orders had a key that did not appear in payments within 5m" +
			" (1.25% over 1m; error budget 1%)"
		s.wantFiring(t, firing)
		if f := s.runner.View().Alerts[0].Frozen; len(f.Examples) != 5 || f.Examples[0].Keys != "order-1" {
			t.Errorf("got evidence %+v, want the key order-1", f)
		}
		answer(keyTrail{gaps: gap})
		s.wantFiring(t, firing)
		answer(keyTrail{missed: 4})
		s.wantFiring(t)
		s.wantNoData(t, "")
		answer(keyTrail{err: fmt.Errorf("%w: out of memory", trail.ErrTooLarge)})
		s.wantNoData(t, NoDataTooSlow)
	})
}

func (*site) CountStored(context.Context, int64, int64) (map[string]uint64, error) { return nil, nil }
