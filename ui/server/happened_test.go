package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// One member that restarts every 20 s pushed everything else off the first page.
func TestWhatIsWorthTellingOnTheFirstPage(t *testing.T) {
	joined := func(at int64, group, client string) trail.Happening {
		return trail.Happening{AtMicros: at * 1e6, Kind: "rebalance", Group: group, Client: client,
			Text: "a consumer joined", Count: 1}
	}
	all := []trail.Happening{{AtMicros: 5000e6, Kind: "topic", Text: "made", Count: 1}}
	for i := range int64(200) {
		all = append(all, joined(4990-20*i, "billing", fmt.Sprint("10.0.0.7@", i)))
	}
	all = append(all, joined(900, "audit", "one"), joined(890, "audit", "two"),
		trail.Happening{AtMicros: 880e6, Kind: "topic", Text: "older", Count: 1})
	var got []string
	for _, h := range worthTelling(all, 3) {
		got = append(got, fmt.Sprintf("%d %s %s%s %s×%d %s", h.AtMicros/1e6, h.Kind, h.Text, h.Group, h.Client, h.Count,
			h.Detail[detailEvery]))
	}
	want := "5000 topic made ×1 \n4990 rebalance a consumer keeps restartingbilling 10.0.0.7×200 20000000\n" +
		"900 rebalance a consumer joinedaudit ×2 "
	if strings.Join(got, "\n") != want {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), want)
	}
}

func TestOneCauseOfManyAlarmsIsToldOnce(t *testing.T) {
	alarm := func(at int64, kind, id, group string) trail.Happening {
		return trail.Happening{AtMicros: at * 1e6, Kind: kind, Group: group, Text: "offline", Count: 1,
			Detail: map[string]string{"alarm": id, "rule": "group-offline"}}
	}
	got := worthTelling([]trail.Happening{
		alarm(500, "alarm-over", "a", "billing"), alarm(110, "alarm", "a", "billing"),
		alarm(109, "alarm", "b", "audit"), alarm(20, "alarm", "c", "shop"),
	}, 9)
	if len(got) != 3 || got[0].Group != "billing" || got[0].Detail["alarm"] != "a" || got[1].Count != 2 ||
		got[1].Group != "" || got[1].Detail["alarm"] != "" || got[1].Detail["rule"] == "" || got[2].Group != "shop" {
		t.Errorf("%+v", got)
	}
}

// A node's death was not among what happened, because one client's mistakes had pushed it out.
func TestRefusalsPushNothingOut(t *testing.T) {
	now := time.Now().UnixMicro()
	refusal := func(i int) trail.Happening {
		return trail.Happening{AtMicros: now - int64(i), Kind: trail.KindRefusal, Text: fmt.Sprint("no message ", i),
			Count: 1}
	}
	c := newConsole(t, nil)
	for i := range 2 * happenedRead {
		c.trail.happenings = append(c.trail.happenings, refusal(i))
	}
	for i := range happenedMax {
		c.trail.happenings = append(c.trail.happenings,
			trail.Happening{AtMicros: now - 1e6 - int64(i), Kind: "reset", Topic: fmt.Sprint("t", i), Count: 1})
	}
	for i := range 2 * refusalsMax {
		c.trail.refusals = append(c.trail.refusals, refusal(i))
	}
	kinds := map[string]int{}
	for _, h := range answer[api.Overview](t, c.get(t, "/api/v1/overview")).Happenings {
		kinds[h.Kind]++
	}
	if kinds["reset"] != happenedMax || kinds[trail.KindRefusal] != refusalsMax {
		t.Errorf("told are %v", kinds)
	}
}
