package cached

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// A consumer that restarts every 20 s must not crowd other events out of the overview.
func TestNotableEvents(t *testing.T) {
	joined := func(at int64, group, client string) trail.Event {
		return trail.Event{AtMicros: at * 1e6, Kind: "rebalance", Group: group, Client: client,
			Text: "a consumer joined", Count: 1}
	}
	all := []trail.Event{{AtMicros: 5000e6, Kind: "topic", Text: "made", Count: 1}}
	for i := range int64(200) {
		all = append(all, joined(4990-20*i, "billing", fmt.Sprint("10.0.0.7@", i)))
	}
	all = append(all, joined(900, "audit", "one"), joined(890, "audit", "two"),
		trail.Event{AtMicros: 880e6, Kind: "topic", Text: "older", Count: 1})
	var got []string
	for _, h := range NotableEvents(all, 3) {
		got = append(got, fmt.Sprintf("%d %s %s%s %s×%d %s", h.AtMicros/1e6, h.Kind, h.Text, h.Group, h.Client, h.Count,
			h.Detail[detailEvery]))
	}
	want := "5000 topic made ×1 \n4990 rebalance a consumer keeps restartingbilling 10.0.0.7×200 20000000\n" +
		"900 rebalance a consumer joinedaudit ×2 "
	if strings.Join(got, "\n") != want {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), want)
	}
}

func TestSimultaneousAlertsAreMerged(t *testing.T) {
	alert := func(at int64, kind, id, group string) trail.Event {
		return trail.Event{AtMicros: at * 1e6, Kind: kind, Group: group, Text: "offline", Count: 1,
			Detail: map[string]string{"alarm": id, "rule": "group-offline"}}
	}
	got := NotableEvents([]trail.Event{
		alert(500, "alarm-over", "a", "billing"), alert(110, "alarm", "a", "billing"),
		alert(109, "alarm", "b", "audit"), alert(20, "alarm", "c", "shop"),
	}, 9)
	if len(got) != 3 || got[0].Group != "billing" || got[0].Detail["alarm"] != "a" || got[1].Count != 2 ||
		got[1].Group != "" || got[1].Detail["alarm"] != "" || got[1].Detail["rule"] == "" || got[2].Group != "shop" {
		t.Errorf("%+v", got)
	}
}
