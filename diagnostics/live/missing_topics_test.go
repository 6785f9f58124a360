package live

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

func TestNearestTopic(t *testing.T) {
	existing := []string{"hidden", "order-paid", "orderPaid", "orders", "orders-v1", "prod%refunds"}
	for name, want := range map[string]string{"ordres": "orders", "ORDERS": "orders", "orders ": "orders", "OrderPaid": "orderPaid",
		"test%orders": "orders", "refunds": "prod%refunds", "orders-v2": "", "Hidden": "", "payments": ""} {
		if got := nearestTopic(name, existing, func(topic string) bool { return topic != "hidden" }); got != want {
			t.Errorf("nearestTopic(%q) = %q, want %q", name, got, want)
		}
	}
}

func TestTooManyMissingTopics(t *testing.T) {
	m := &MissingTopics{Groups: &groups.Set{}, Names: func() *namesrv.Server { return nil }}
	for i := range 2 * missing.MaxTopics {
		m.Tracker.Record(time.Now().Add(-missing.Grace), fmt.Sprint("t", i), missing.Client{})
	}
	found := m.find()
	if last := found[len(found)-1]; len(found) != maxMissingFindings+1 || last.Code != findings.MoreTopicsMissing ||
		last.Values["limit"] != fmt.Sprint(missing.MaxTopics) {
		t.Errorf("%d findings, the last %+v", len(found), last)
	}
	if f, complete := m.Explain("dropped"); f != nil || complete {
		t.Errorf("a name that found no space: %+v, complete %v", f, complete)
	}
}

func TestAnInvalidNameIsQuoted(t *testing.T) {
	for name, want := range map[string]string{"ordres": "ordres", "orders ": `"orders "`,
		"CRITICAL: " + strings.Repeat("x", 99): `"CRITICAL: ` + strings.Repeat("x", 30) + `"`} {
		if l := lookupsOf(&missing.Topic{Name: name}, nil, nil); l.Topic != want || l.Invalid != (want != name) {
			t.Errorf("%q: got %+v", name, l)
		}
	}
}
