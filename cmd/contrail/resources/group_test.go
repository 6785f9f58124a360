package resources

import (
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/operations/admin"
)

func TestResetOfATopicWithoutSubscribers(t *testing.T) {
	for _, unsubscribed := range []bool{false, true} {
		var out strings.Builder
		plan := []admin.OffsetReset{{}}
		plan[0].Committed, plan[0].Again, plan[0].Unsubscribed = 2, 2, unsubscribed
		err := (&offsetReset{group: "billing", topic: "orders"}).show(&out, plan)
		if err != nil || strings.Contains(out.String(), "do not subscribe") != unsubscribed {
			t.Errorf("unsubscribed = %t: %v\n%s", unsubscribed, err, &out)
		}
	}
}
