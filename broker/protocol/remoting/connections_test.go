package remoting

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// The subscription data for tools includes the tags and their Java hash codes.
func TestSubscriptionDataTags(t *testing.T) {
	for _, w := range []struct {
		kind, expression string
		tags             []string
		codes            []int32
	}{
		{"TAG", "*", nil, nil},
		{"TAG", "", nil, nil},
		{"TAG", "a || order||a ||", []string{"a", "order"}, []int32{97, 106006350}},
		{"", "a", []string{"a"}, []int32{97}},
		{"SQL92", "a || b", nil, nil},
	} {
		d := toSubscriptionData(inspect.Subscription{Topic: "orders", Type: w.kind, Expression: w.expression})
		if !slices.Equal(d.Tags, w.tags) || !slices.Equal(d.Codes, w.codes) || d.Expression != w.expression ||
			d.Tags == nil || d.Codes == nil {
			t.Errorf("%s %q: %+v", w.kind, w.expression, d)
		}
	}
}
