package deadline

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
)

func TestAcceptedTags(t *testing.T) {
	for _, c := range []struct {
		subscriptions, want []string
		wanted              string
		unknown             bool
	}{
		{},
		{subscriptions: []string{"*", ""}},
		{subscriptions: []string{"*"}, wanted: "paid", want: []string{"paid"}},
		{subscriptions: []string{"paid || new"}, want: []string{"new", "paid"}},
		{subscriptions: []string{"*", "paid||new", "paid"}, want: []string{"paid"}},
		{subscriptions: []string{message.ByClient + "paid"}, want: []string{"paid"}},
		{subscriptions: []string{"paid||new"}, wanted: "new", want: []string{"new"}},
		{subscriptions: []string{"paid"}, wanted: "new", unknown: true},
		{subscriptions: []string{"paid", "new"}, unknown: true},
		{subscriptions: []string{"*", "amount > 5"}, unknown: true},
	} {
		if got, known := acceptedTags(c.subscriptions, c.wanted); known == c.unknown || !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %q, known %v", c, got, known)
		}
	}
}
