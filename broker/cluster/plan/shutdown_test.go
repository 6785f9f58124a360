package plan

import (
	"testing"
	"time"
)

func TestShutdownWait(t *testing.T) {
	const s, long = time.Second, time.Hour
	standard := ShutdownLimits{DrainFor: 75 * s}
	chart := ShutdownLimits{DrainFor: standard.DrainFor, BalancerDelay: 20 * s, KeepMajorityFor: long}
	for name, c := range map[string]struct {
		Shutdown
		limits ShutdownLimits
		want   Wait
	}{
		"no client":              {Shutdown{0, 0, long, 0, true, false}, standard, NoWait},
		"a rare sender":          {Shutdown{30 * s, 30 * s, long, 1, true, false}, standard, WaitForClients},
		"idle connections":       {Shutdown{36 * s, 36 * s, 6 * s, 9, true, false}, standard, NoWait},
		"it never led":           {Shutdown{0, long, long, 9, true, false}, standard, NoWait},
		"a missed refresh":       {Shutdown{50 * s, 50 * s, s, 1, true, false}, standard, WaitForClients},
		"a client never moves":   {Shutdown{75 * s, 75 * s, 0, 1, true, false}, standard, NoWait},
		"draining is off":        {Shutdown{0, 0, 0, 1, true, false}, ShutdownLimits{}, NoWait},
		"no node takes over":     {Shutdown{0, 0, 0, 1, false, true}, standard, NoWait},
		"a pod is needed":        {Shutdown{900 * s, long, long, 0, false, true}, chart, WaitForMajority},
		"it has waited too long": {Shutdown{long, long, long, 0, false, true}, chart, NoWait},
		"an unused pod":          {Shutdown{19 * s, long, long, 0, true, false}, chart, WaitForBalancer},
		"all pods stop":          {Shutdown{s, 0, 0, 1, false, false}, chart, NoWait},
		"another may stop too":   {Shutdown{0, long, long, 0, true, false}, ShutdownLimits{KeepMajorityFor: chart.KeepMajorityFor}, WaitForNews},
	} {
		if got := c.Wait(c.limits); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
