package cached

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
)

// slowEvents is a trail that takes five seconds to list its one event.
type slowEvents struct {
	trail.Reader
	queries atomic.Int64
}

func (s *slowEvents) Changes(context.Context, trail.ChangesQuery) ([]trail.Repeated, error) {
	s.queries.Add(1)
	time.Sleep(5 * time.Second)
	return AsRepeated([]trail.Event{{AtMicros: time.Now().UnixMicro(), Kind: "reset", Topic: "orders", Count: 1}}), nil
}

func (*slowEvents) Refusals(context.Context, int64, int64, int, string, string) ([]trail.Event, error) {
	return nil, nil
}

func TestOverviewWithSlowTrail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		slow := &slowEvents{}
		s := &eventCache{trail: slow, tasks: NewTaskGroup()}
		defer s.tasks.Close()
		for _, step := range []struct {
			name        string
			after, took time.Duration
			events      int
			err         error
			queries     int64
		}{
			{"no result yet", 0, eventWait, 0, errEventsSlow, 1},
			{"the query is still running", time.Second, 0, 0, errEventsSlow, 1},
			{"it finished in the background", 4 * time.Second, 0, 1, nil, 1},
			{"a recent result stands in", eventTTL, eventWait, 1, nil, 2},
			{"an old result is marked", time.Minute, eventWait, 1, errEventsSlow, 3},
		} {
			time.Sleep(step.after)
			began := time.Now()
			all, _, err := s.Recent(t.Context(), began, nil)
			if len(all) != step.events || !errors.Is(err, step.err) || time.Since(began) != step.took ||
				slow.queries.Load() != step.queries {
				t.Errorf("%s: %d events and error %v after %v and %d queries", step.name, len(all), err,
					time.Since(began), slow.queries.Load())
			}
		}
	})
}
