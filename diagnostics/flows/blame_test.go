package flows

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// The flow is a > middle > b, but the middle step's ID may be invisible.
func TestAGroupBeforeAnInvisibleStepIsNotBlamed(t *testing.T) {
	for _, c := range []struct {
		field, middleField, client, middleClient string
		mayHideSteps, want                       bool
	}{
		{field: "orderId=", client: "g", want: true},
		{field: "orderId=", client: "sender of b", middleClient: "sender of b", want: true},
		{field: "orderId=", client: "sender of b", middleClient: "another", want: false},
		{field: "orderId=", middleField: "orderId=", client: "sender of middle", middleClient: "sender of middle", want: false},
		{client: "g", want: false},
		{client: "g", mayHideSteps: true, want: true},
	} {
		w := newWorld()
		w.each(100, func(_ int, at int64, id string) {
			w.send("a", at, c.field+id, "g@"+c.client)
			if at += w.about(20 * ms); c.middleField != "" {
				w.send("middle", at, c.middleField+id, "h@"+c.middleClient)
			}
			w.send("b", at+w.about(20*ms), c.field+id)
		})
		group := func(name, topic, client string) inspect.Group {
			return inspect.Group{Name: name, Members: []inspect.Member{{ClientID: client}},
				Subscriptions: []inspect.Subscription{{Topic: topic}, {Topic: "%RETRY%" + name}}}
		}
		s := w.survey(t)
		r := s.RowOf(s.Links[0])
		got := s.MayBlameWrongGroup(&r, []inspect.Group{group("g", "a", c.client), group("h", "middle", c.middleClient)}, c.mayHideSteps)
		if r.Group != "g" || got != c.want {
			t.Errorf("%+v: got %v for %s by %s", c, got, r.Group, r.GroupEvidence)
		}
	}
}
