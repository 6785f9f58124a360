package verdict

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestEvidenceText(t *testing.T) {
	one, filtered := delivery(), delivery()
	one.From, one.To = 100, 101
	filtered.Skipped = []int64{100}
	shipped, untagged := paid, paid
	shipped.Tag, untagged.Tag = "shipped", ""
	for _, c := range []struct {
		name, code, text string
		message          trail.Message
		delivery         trail.Delivery
	}{
		{"a batch", "delivered", "delivered to c1 (topic orders, queue 2, offsets 96 to 103)", paid, delivery()},
		{"one message", "delivered", "delivered to c1 (topic orders, queue 2, offset 100)", paid, one},
		{"another tag", "filtered",
			"c1 subscribed to paid || refunded, and the message has tag shipped: the broker skipped it", shipped, filtered},
		{"no tag", "filtered",
			"c1 subscribed to paid || refunded, and the message has no tag: the broker skipped it", untagged, filtered},
	} {
		t.Run(c.name, func(t *testing.T) {
			life := trail.Lifecycle{Deliveries: []trail.Delivery{c.delivery}}
			v := judge(c.message, life, []inspect.Group{group(104)}, 2000)[0]
			for _, e := range v.Evidence {
				if e.Code == c.code && e.Text == c.text {
					return
				}
			}
			t.Errorf("no evidence %q in %+v", c.text, v.Evidence)
		})
	}
}
