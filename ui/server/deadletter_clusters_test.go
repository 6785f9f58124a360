package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// These dead letters have two causes: the tag refund, and the currency CHF, which is a property
// that only the log has.
func TestDeadLetterClusters(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(300, "broker-a")}
	f := &sampledTrail{fakeTrail: &fakeTrail{}, stored: []trail.Sample{consumedSample(200, 5000, "paid")}}
	c := newConsole(t, func(p *sources.Options) { withOperator(o)(p); p.ReadTrail = reading(f) })
	for i := range o.letters["broker-a"] {
		d := &o.letters["broker-a"][i]
		d.Tags, d.Topic, d.Keys = "paid", "orders", ""
		currency := "CHF"
		if i%3 > 0 {
			d.Tags, currency = "refund", "EUR"
		}
		raw := newMessage("%DLQ%billing", 0, nil, []string{"currency", currency})
		place(c, raw, d.Offset, d.Position)
	}
	o.letters["broker-a"][299].Resent = 17
	for i := range int64(200) {
		c.broker.store(5000+i, i, 0, nil, "UNIQ_KEY", fmt.Sprint("ID", 5000+i), "currency", "EUR")
	}
	got := decode[api.LetterClusters](t, c.get(t, "/api/v1/dead-letters/billing/clusters"))
	if len(got.Clusters) != 2 || got.Total != 300 || got.Compared != 200 || got.Reason != "" {
		t.Fatalf("%+v", got)
	}
	for i, want := range []struct {
		letters, resent int
		text            string
	}{{200, 1, `They have the tag "refund".`}, {100, 0, `They have "CHF" in the property "currency".`}} {
		x := got.Clusters[i]
		if x.Letters != want.letters || x.Resent != want.resent || x.Text != want.text || len(x.Examples) != 3 ||
			len(x.Open["broker-a"]) != want.letters-want.resent || x.First >= x.Last {
			t.Errorf("%+v", x)
		}
	}
}

// These dead letters have two causes that only their bodies show.
func TestDeadLetterClustersByBody(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(300, "broker-a")}
	f := &sampledTrail{fakeTrail: &fakeTrail{}, stored: []trail.Sample{consumedSample(200, 5000, "paid")}}
	c := newConsole(t, func(p *sources.Options) { withOperator(o)(p); p.ReadTrail = reading(f) })
	for i := range o.letters["broker-a"] {
		d := &o.letters["broker-a"][i]
		d.Tags, d.Topic, d.Keys = "paid", "orders", ""
		body := fmt.Sprintf(`{"id":%d,"price":{"currency":"CHF"}}`, i)
		if i%3 == 0 {
			body = body[:10]
		}
		place(c, newMessage("%DLQ%billing", 0, []byte(body), nil), d.Offset, d.Position)
	}
	for i := range int64(200) {
		c.broker.store(5000+i, i, 0, fmt.Appendf(nil, `{"id":%d,"price":{"currency":"EUR"}}`, i), "UNIQ_KEY", fmt.Sprint("ID", 5000+i))
	}
	var got []string
	for _, x := range decode[api.LetterClusters](t, c.get(t, "/api/v1/dead-letters/billing/clusters")).Clusters {
		got = append(got, fmt.Sprint(x.Letters, " ", x.Text, " ", x.Shares[0].Where))
	}
	want := `200 They have "CHF" in the body field price.currency. body.price.currency == "CHF"|` +
		`100 They have a text body that is not valid JSON. `
	if strings.Join(got, "|") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDeadLetterClustersWithoutTrail(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(60, "broker-a", "broker-b")}
	c := newConsole(t, func(p *sources.Options) { withOperator(o)(p); p.ReadTrail = nil })
	got := decode[api.LetterClusters](t, c.get(t, "/api/v1/dead-letters/billing/clusters"))
	sum := 0
	for _, x := range got.Clusters {
		sum += x.Letters
	}
	if sum != 120 || len(got.Clusters) < 2 || got.Reason != notrail.NoTrailText || got.Compared != 0 {
		t.Errorf("%+v", got)
	}
	o.letters["broker-a"], o.letters["broker-b"] = o.letters["broker-a"][:2], nil
	few := decode[api.LetterClusters](t, c.get(t, "/api/v1/dead-letters/billing/clusters"))
	if len(few.Clusters) != 1 || !strings.Contains(few.Clusters[0].Text, "not known") {
		t.Errorf("%+v", few)
	}
	o.letters = lettersOf(60, "broker-a", "broker-b")
	none := decode[api.LetterClusters](t, c.get(t, "/api/v1/dead-letters/billing/clusters?key=none"))
	if len(none.Clusters) != 0 || none.Read != 120 {
		t.Errorf("%+v", none)
	}
}

func place(c *console, v message.View, offset, position int64) {
	message.Place(v, 0, offset, position, 1_700_000_000_005)
	c.broker.stored[position] = v
}

func TestIncompleteClusterText(t *testing.T) {
	for reason, want := range map[string]string{"": "Nothing was found", "timeout": "not known"} {
		got := api.LetterClusters{Compared: 200, Reason: reason, Clusters: make([]api.LetterCluster, 1)}
		got.Localize(catalog.Locale{})
		if text := got.Clusters[0].Text; !strings.Contains(text, want) {
			t.Errorf("reason %q: got %q, want %q", reason, text, want)
		}
	}
}
