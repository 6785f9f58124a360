package findings

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

func TestPausesAndLimitsReplaceBacklogFindings(t *testing.T) {
	now := time.Date(2027, 1, 5, 10, 0, 0, 0, time.UTC)
	at := func(d time.Duration) int64 { return now.Add(d).UnixMilli() }
	whole := inspect.Pause{By: "ann", Reason: "migration", Since: at(-10 * time.Minute), Until: at(time.Hour)}
	queue := inspect.Pause{Topic: "orders", Broker: "broker-a", By: "ann", Since: whole.Since}
	ended := func(ago time.Duration) inspect.Pauses {
		return inspect.Pauses{{Since: whole.Since, Until: at(-ago), ResumedBy: "ann"}}
	}
	for name, c := range map[string]struct {
		change func(*inspect.Group)
		want   string // the codes and severities
		title  string // part of the first title
	}{
		"no control": {func(*inspect.Group) {}, "[falling-behind/major]", ""},
		"paused": {func(g *inspect.Group) { g.Pauses, g.PausedDeletesAt = inspect.Pauses{whole}, at(2*time.Hour) },
			"[group-paused/warning]", "billing is paused by ann until "},
		"paused and offline": {func(g *inspect.Group) { g.Pauses, g.Online = inspect.Pauses{whole}, false },
			"[group-paused/warning]", ""},
		"retention comes first": {func(g *inspect.Group) { g.Pauses, g.PausedDeletesAt = inspect.Pauses{whole}, at(time.Minute) },
			"[paused-too-long/critical]", "retention will delete"},
		"one queue": {func(g *inspect.Group) { g.Pauses, g.UnpausedAge = inspect.Pauses{queue}, 2000 },
			"[group-paused/warning]", "queue 0 of orders on broker-a is paused by ann"},
		"the other queues lag too": {func(g *inspect.Group) { g.Pauses, g.UnpausedAge = inspect.Pauses{queue}, 120_000 },
			"[falling-behind/major group-paused/warning]", ""},
		"just resumed":      {func(g *inspect.Group) { g.PastPauses, g.OldestWaiting = ended(10*time.Second), at(-time.Minute) }, "[]", ""},
		"behind long after": {func(g *inspect.Group) { g.PastPauses = ended(5 * time.Minute) }, "[falling-behind/major]", ""},
		"limited": {func(g *inspect.Group) {
			g.RateLimit = &inspect.RateLimitState{RateLimit: inspect.RateLimit{PerSecond: 50, By: "ann"}, Allowed: 50, Limiting: true}
		}, "[rate-limited/warning]", "50 messages per second"},
		"below its limit": {func(g *inspect.Group) { g.RateLimit = &inspect.RateLimitState{} }, "[falling-behind/major]", ""},
	} {
		g := inspect.Group{Name: "billing", Online: true, ConsumeEnable: true, LagMessages: 900, OldestWaiting: whole.Since}
		c.change(&g)
		r := Report{Active: []Finding{{Code: FallingBehind, Severity: Major, Groups: []string{"billing"},
			SinceMicros: whole.Since * 1000, DetectedMicros: at(-9*time.Minute) * 1000}}}
		found, got := r.Current([]inspect.Group{g}, now.UnixMicro()), []string{}
		for _, f := range found {
			got = append(got, f.Code+"/"+string(f.Severity))
		}
		if fmt.Sprint(got) != c.want || c.title != "" && !strings.Contains(found[0].Title, c.title) {
			t.Errorf("%s: got %v in %+v, want %s with %q", name, got, found, c.want, c.title)
		}
	}
}

func TestOnlyAnOrderedQueueIsOfferedUnblocking(t *testing.T) {
	r := Report{Active: []Finding{{Code: MessageBlocks, Groups: []string{"billing"}, Next: Statement{Code: OpenMessage},
		Values: catalog.Values("group", "billing", "topic", "orders", "broker", "broker-a", "queue", 3)}}}
	g := inspect.Group{Name: "billing", Online: true, ConsumeEnable: true,
		Queues: []inspect.GroupQueue{{Topic: "orders", Broker: "broker-a", QueueID: 3, Head: &inspect.Head{}}}}
	next := r.Current([]inspect.Group{g}, 1)[0].Next
	if !strings.Contains(next.Text, "contrail group unblock billing --topic orders --broker-group broker-a --queue 3") ||
		next.Page != "/groups/billing?tab=queues&do=unblock&topic=orders&broker=broker-a&queue=3" {
		t.Errorf("got %+v", next)
	}
	g.Queues[0].Head = nil
	if next := r.Current([]inspect.Group{g}, 1)[0].Next; next.Code != OpenMessage {
		t.Errorf("got %+v for a queue that is not ordered", next)
	}
}

func TestExceededQuotasAreFindings(t *testing.T) {
	found := WithQuotas(nil, []inspect.QuotaState{
		{Topic: "mail", Quota: inspect.Quota{PerSecond: 5}, Within: 4, Rejected: 7},
		{Topic: "orders", Quota: inspect.Quota{PerSecond: 5, ReportOnly: true}, Over: 1},
		{User: "importer", Quota: inspect.Quota{PerSecond: 50, By: "ann"}, Over: 31},
	})
	if len(found) != 2 || found[0].Severity != Major || found[1].Severity != Warning || found[1].Topics[0] != "orders" ||
		found[0].Title != "User importer is over the send quota of 50 messages per second that ann set." ||
		!strings.Contains(found[0].Evidence[0].Text, "31 messages per second are rejected") {
		t.Errorf("got %+v", found)
	}
}
