package changes

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

const second = 1_000_000 // µs

func event(seconds int, kind, group, client, text string, detail ...string) trail.Repeated {
	h := trail.Event{AtMicros: int64(seconds) * second, Kind: kind, Group: group, Client: client, Text: text,
		Count: 1}
	for i := 0; i < len(detail); i += 2 {
		if h.Detail == nil {
			h.Detail = map[string]string{}
		}
		h.Detail[detail[i]] = detail[i+1]
	}
	return trail.Repeated{Event: h, Times: 1, SinceMicros: h.AtMicros}
}

func joined(seconds int, group, client string, detail ...string) trail.Repeated {
	return event(seconds, "rebalance", group, client, "a consumer joined", detail...)
}

func left(seconds int, group, client string) trail.Repeated {
	return event(seconds, "rebalance", group, client, "a consumer left: its connection closed")
}

// flaps returns the events of a consumer that repeatedly runs for 15 s and restarts 5 s later.
func flaps(from, times int, group, host string) (all []trail.Repeated) {
	for i := range times {
		id := fmt.Sprintf("%s@%d#%d", host, 100+i, 7*i)
		all = append(all, joined(from+20*i, group, id), left(from+20*i+15, group, id))
	}
	return all
}

func format(all []Change) string {
	var b strings.Builder
	for _, c := range all {
		fmt.Fprintf(&b, "%d-%d %s %s %s×%d", c.AtMicros/second, c.ToMicros/second, c.Kind, c.Group, c.Client, c.Count)
		if c.EveryMicros > 0 {
			fmt.Fprintf(&b, " every %ds", c.EveryMicros/second)
		}
		detail := maps.Clone(c.Detail)
		delete(detail, trail.DetailCode)
		delete(detail, "reason")
		if len(detail) > 0 {
			fmt.Fprint(&b, " ", detail)
		}
		b.WriteString("\n")
	}
	return b.String()
}

func TestFold(t *testing.T) {
	hidden := flaps(5000, 40, "billing", "10.0.0.7")
	for i := range hidden { // the store returns only the newest events, with a total count
		hidden[i].Times, hidden[i].SinceMicros = 500, 100*second
	}
	for _, c := range []struct {
		name   string
		events []trail.Repeated
		want   string
	}{
		{"nothing", nil, ""},
		{"one consumer", []trail.Repeated{joined(10, "billing", "10.0.0.7@1#2", "version", "GO 2")},
			"10-10 joined billing 10.0.0.7@1#2×1 map[version:GO 2]\n"},
		{"one that keeps restarting, and another",
			append(flaps(100, 41, "billing", "10.0.0.7"), joined(500, "billing", "10.0.0.8@1"),
				event(90, "topic", "", "", "topic created")),
			"100-900 restarts billing 10.0.0.7×41 every 20s\n500-500 joined billing 10.0.0.8@1×1\n90-90 topic  ×1\n"},
		{"restarts of which the store returns only the newest", hidden,
			"100-5780 restarts billing 10.0.0.7×500 every 20s\n"},
		{"a few restarts, hours apart", []trail.Repeated{joined(10, "g", "a@1"), joined(9000, "g", "a@2"),
			joined(18000, "g", "a@3"), joined(27000, "g", "a@4"), joined(36000, "g", "a@5")},
			"36000-36000 joined g a@5×1\n27000-27000 joined g a@4×1\n18000-18000 joined g a@3×1\n9000-9000 joined g a@2×1\n10-10 joined g a@1×1\n"},
		{"consumers that start together, one with an old version", []trail.Repeated{
			joined(10, "billing", "b-1@1", "version", "GO 2"), joined(12, "billing", "b-2@1", "version", "GO 2"),
			joined(15, "billing", "b-3@1", "version", "GO 1", "others", "GO 2"),
			joined(18, "billing", "b-4@1", "version", "GO 2"), joined(19, "billing", "b-5@1", "version", "GO 2"),
			joined(19, "audit", "b-5@1", "version", "GO 2")},
			"10-19 joined billing ×4 map[clients:b-1, b-2, b-4 version:GO 2]\n19-19 joined audit b-5@1×1 map[version:GO 2]\n" +
				"15-15 joined billing b-3@1×1 map[others:GO 2 version:GO 1]\n"},
		{"a single restart", []trail.Repeated{joined(10, "billing", "b-1@1"),
			left(30, "billing", "b-1@1"), joined(31, "billing", "b-1@2")},
			"31-31 joined billing b-1@2×1\n30-30 left billing b-1@1×1\n10-10 joined billing b-1@1×1\n"},
		{"several on one machine", []trail.Repeated{joined(10, "billing", "m@1"), joined(10, "billing", "m@2"),
			joined(11, "billing", "m@3"), joined(11, "billing", "m@4"), joined(12, "billing", "m@5")},
			"10-12 joined billing m×5\n"},
		{"alerts with one cause", []trail.Repeated{
			event(10, "alarm", "billing", "", "offline", "rule", "group-offline", "alarm", "a"),
			event(11, "alarm", "audit", "", "offline", "rule", "group-offline", "alarm", "b"),
			event(500, "alarm", "audit", "", "offline", "rule", "group-offline", "alarm", "c")},
			"500-500 alarm audit ×1 map[alarm:c rule:group-offline]\n10-11 alarm  ×2 map[rule:group-offline]\n"},
		{"other repeating events", []trail.Repeated{event(0, "held-up", "", "", "stalled for 780 ms"),
			event(60, "held-up", "", "", "stalled for 90 ms"), event(120, "held-up", "", "", "stalled for 91 ms"),
			event(180, "held-up", "", "", "stalled for 92 ms")}, "0-180 held-up  ×4 every 60s\n"},
	} {
		slices.Reverse(c.events)
		if got := format(Fold(c.events)); got != c.want {
			t.Errorf("%s: got\n%swant\n%s", c.name, got, c.want)
		}
	}
}

func TestInstance(t *testing.T) {
	for id, want := range map[string]string{
		"10.0.0.7@4711#99213":          "10.0.0.7", // Java
		"10.0.0.7@4711":                "10.0.0.7", // Go
		"billing-7f9c@31337@0@mfc6aqk": "billing-7f9c",
		"10.0.0.7@billing-3":           "10.0.0.7@billing-3",
		"billing-3":                    "billing-3",
		"":                             "",
	} {
		if got := Instance(id); got != want {
			t.Errorf("%s: got %s, want %s", id, got, want)
		}
	}
}

func TestRepeatedSendsWithDifferentIDsStayApart(t *testing.T) {
	repeat := func(id string) trail.Repeated { return event(10, trail.KindRepeat, "", "c", "repeated as "+id) }
	if got := Fold([]trail.Repeated{repeat("A1"), repeat("A2"), repeat("A2")}); len(got) != 2 {
		t.Errorf("got %s", format(got))
	}
}
