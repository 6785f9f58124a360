package changes

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestARolloutIsOneChange(t *testing.T) {
	groups := []string{"invoices", "refunds", "audit"}
	apps := applications.NewDirectory(true, &applications.Application{Name: "billing", Groups: groups})
	start := func(at, host int) (all []trail.Repeated) {
		for _, g := range groups {
			all = append(all, joined(at, g, fmt.Sprintf("10.0.0.%d@1", host)))
		}
		return all
	}
	stop := func(at, host int) (all []trail.Repeated) {
		for _, g := range groups {
			all = append(all, left(at, g, fmt.Sprintf("10.0.0.%d@1", host)))
		}
		return all
	}
	rollout := slices.Concat(start(0, 4), stop(5, 1), start(60, 5), stop(65, 2), start(120, 6), stop(125, 3))
	for name, c := range map[string]struct {
		more []trail.Repeated
		want string // newest first
	}{
		"alone":           {nil, "rollout 0-125 ×3"},
		"and another":     {slices.Concat(stop(300, 4), start(310, 7)), "rollout 300-310 ×1, rollout 0-125 ×3"},
		"and an outage":   {slices.Concat(stop(130, 4), stop(130, 5), stop(131, 6)), "left 130-131 ×3, rollout 0-125 ×3"},
		"and more hosts":  {slices.Concat(start(400, 7), start(401, 8)), "joined 400-401 ×2, rollout 0-125 ×3"},
		"and one group":   {[]trail.Repeated{left(140, "audit", "10.0.0.4@1")}, "left audit 140-140 ×1, rollout 0-125 ×3"},
		"and a stranger":  {[]trail.Repeated{joined(50, "search", "10.0.1.1@1")}, "rollout 0-125 ×3, joined search 50-50 ×1"},
		"and a bad start": {slices.Concat(flaps(1000, 5, "audit", "10.0.0.9"), flaps(1000, 5, "refunds", "10.0.0.9")), "restarts 1000-1080 ×5, rollout 0-125 ×3"},
	} {
		var got []string
		for _, one := range FoldWith(slices.Concat(rollout, c.more), apps) {
			got = append(got, strings.Join(strings.Fields(fmt.Sprintf("%s %s %d-%d ×%d", one.Kind, one.Group, one.AtMicros/second,
				one.ToMicros/second, one.Count)), " "))
			for _, l := range []catalog.Locale{{}, {Chinese: true}} {
				if one.Localize(l); one.Kind == Rollout && !strings.Contains(one.Summary, "billing") {
					t.Errorf("%s: the summary %q does not name the application", name, one.Summary)
				}
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAnImportIsOneChange(t *testing.T) {
	var events []trail.Repeated
	for i := range minBulk + 2 {
		by := map[bool]string{true: "ann", false: "bob"}[i < minBulk]
		events = append(events, event(i, "group", fmt.Sprint("g", i), "", "group created", trail.DetailCode, "group-created", "by", by))
	}
	got := FoldWith(events, nil)
	if len(got) != 3 || got[2].Count != minBulk || got[2].Group != "" || got[0].Group != "g11" || len(Fold(events)) != len(events) {
		t.Errorf("got\n%s", format(got))
	}
}
