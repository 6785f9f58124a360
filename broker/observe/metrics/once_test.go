package metrics

import (
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestClusterWideSeriesAreServedOnce(t *testing.T) {
	for _, c := range []struct {
		query  string
		leader uint64 // of the first broker group, as node 1 sees it
		want   bool
	}{
		{"", 2, true}, {"once=false", 2, true}, {"once=true", 1, true}, {"once=true", 0, true},
		{"once=true", 2, false}, {"once=1&sizes=topics", 2, false},
	} {
		o := example()
		o.Source.(*fakeSource).node.Groups[0] = inspect.BrokerGroup{Name: "a", Member: 1, Leader: c.leader}
		m, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		w := httptest.NewRecorder()
		m.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics?"+c.query, nil))
		text := w.Body.String()
		if got := strings.Contains(text, "\nrocketmq_messages_in_total{"); got != c.want {
			t.Errorf("%q with leader %d: has the stored messages: %v", c.query, c.leader, got)
		}
		if !strings.Contains(text, "\nrocketmq_consumer_lag_messages{") {
			t.Errorf("%q with leader %d: the node's own share of the backlog is missing", c.query, c.leader)
		}

		w = httptest.NewRecorder()
		m.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics?once=perhaps", nil))
		if w.Code != http.StatusBadRequest {
			t.Errorf("an invalid value got the status %d", w.Code)
		}
	}
}

func TestClusterWideFamiliesAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../docs/metrics.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range clusterWide {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("docs/metrics.md has no metric %s", name)
		}
	}
}
