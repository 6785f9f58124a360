package server

import (
	"fmt"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/cached"
)

// One client's rejected requests must not crowd other events out of the overview.
func TestRejectionsHaveOwnLimit(t *testing.T) {
	now := time.Now().UnixMicro()
	refusal := func(i int) trail.Event {
		return trail.Event{AtMicros: now - int64(i), Kind: trail.KindRefusal, Text: fmt.Sprint("no message ", i),
			Count: 1}
	}
	c := newConsole(t, nil)
	for i := range 2 * cached.MaxEventsRead {
		c.trail.happenings = append(c.trail.happenings, refusal(i))
	}
	for i := range cached.MaxOverviewEvents {
		c.trail.happenings = append(c.trail.happenings,
			trail.Event{AtMicros: now - 1e6 - int64(i), Kind: "reset", Topic: fmt.Sprint("t", i), Count: 1})
	}
	for i := range 2 * cached.MaxOverviewRejections {
		c.trail.refusals = append(c.trail.refusals, refusal(i))
	}
	kinds := map[string]int{}
	for _, h := range decode[api.Overview](t, c.get(t, "/api/v1/overview")).Happenings {
		kinds[h.Kind]++
	}
	if kinds["reset"] != cached.MaxOverviewEvents || kinds[trail.KindRefusal] != cached.MaxOverviewRejections {
		t.Errorf("events by kind: %v", kinds)
	}
}
