package cluster

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

func TestDrainWait(t *testing.T) {
	const s, long = time.Second, time.Hour
	standard := config.Default().Shutdown
	chart := config.Shutdown{DrainFor: standard.DrainFor, BalancerDelay: config.Duration(20 * s), KeepMajorityFor: config.Duration(long)}
	for name, c := range map[string]struct {
		Drain
		limits config.Shutdown
		want   Wait
	}{
		"no client":              {Drain{0, 0, long, 0, true, false}, standard, NoWait},
		"a rare sender":          {Drain{30 * s, 30 * s, long, 1, true, false}, standard, WaitForClients},
		"idle connections":       {Drain{36 * s, 36 * s, 6 * s, 9, true, false}, standard, NoWait},
		"it never led":           {Drain{0, long, long, 9, true, false}, standard, NoWait},
		"a missed refresh":       {Drain{50 * s, 50 * s, s, 1, true, false}, standard, WaitForClients},
		"a client never moves":   {Drain{75 * s, 75 * s, 0, 1, true, false}, standard, NoWait},
		"draining is off":        {Drain{0, 0, 0, 1, true, false}, config.Shutdown{}, NoWait},
		"no node takes over":     {Drain{0, 0, 0, 1, false, true}, standard, NoWait},
		"a pod is needed":        {Drain{900 * s, long, long, 0, false, true}, chart, WaitForMajority},
		"it has waited too long": {Drain{long, long, long, 0, false, true}, chart, NoWait},
		"an unused pod":          {Drain{19 * s, long, long, 0, true, false}, chart, WaitForBalancer},
		"all pods stop":          {Drain{s, 0, 0, 1, false, false}, chart, NoWait},
		"another may stop too":   {Drain{0, long, long, 0, true, false}, config.Shutdown{KeepMajorityFor: chart.KeepMajorityFor}, WaitForNews},
	} {
		if got := c.Wait(c.limits); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
