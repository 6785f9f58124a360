package policy

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestAnEarlierReleaseExpectsNoKeyOfARuleByID(t *testing.T) {
	for _, r := range []Rule{{KeyPrefix: "order-"}, {IDField: "orderSn"}, {KeyPrefix: "order-", OtherIDField: "order_no"}} {
		spec, _ := json.Marshal(r.Stored())
		if got, err := DecodeRule(spec); err != nil || got != r {
			t.Errorf("%s is read as %+v: %v", spec, got, err)
		}
		if prefix := r.Stored().KeyPrefix; strings.Contains(strings.TrimSpace(prefix), " ") != r.FollowsIDs() {
			t.Errorf("%+v is stored with the prefix %q", r, prefix)
		}
	}
}
