package server

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// withBodies makes the topic orders searchable, with two messages.
func withBodies(o *sources.Options) {
	o.Ranges = func(_ context.Context, q inspect.RangeQuery, before map[string]int64) []inspect.Range {
		var page []message.View
		for i, body := range []string{`{"card":"4111"}`, `{"card":"4111 again"}`} {
			v := newMessage("orders", 0, []byte(body), nil)
			message.Place(v, 0, int64(i), int64(2-i), 1_700_000_000_000)
			if before["broker-a"] == 0 || v.Position() < before["broker-a"] {
				page = append(page, v)
			}
		}
		return []inspect.Range{{Broker: "broker-a", RangeInfo: inspect.RangeInfo{Exists: q.Topic == "orders", Messages: int64(len(page))},
			Next: func() (next []message.View, _ error) {
				next, page = page, nil
				return next, nil
			}}}
	}
}

func lastSearchLine(t *testing.T, w *httptest.ResponseRecorder) (last api.BodySearch) {
	t.Helper()
	lines := slices.Collect(strings.Lines(w.Body.String()))
	if w.Code != http.StatusOK || json.Unmarshal([]byte(lines[len(lines)-1]), &last) != nil || !last.Done {
		t.Fatalf("status %d: %s", w.Code, w.Body)
	}
	return last
}

func TestBodySearch(t *testing.T) {
	c := newConsole(t, withBodies)
	const path = "/api/v1/topics/orders/search?"
	first := lastSearchLine(t, c.get(t, path+"text=4111&limit=1"))
	if first.Text != "1 match in 1 of 2 messages. There may be more. It stopped at its limit of matches." ||
		first.Gaps[0].Text != "1 message has not been searched yet, all stored by 2023-11-14 22:13:20 UTC." {
		t.Errorf("got %+v", first)
	}
	rest := lastSearchLine(t, c.get(t, path+"text=4111&next="+first.Next, api.LanguageHeader, "zh"))
	if rest.Text != "2 条消息中有 2 条匹配，已搜索整个时间范围。" || rest.FromMicros != first.FromMicros {
		t.Errorf("got %+v", rest)
	}
	for query, want := range map[string]string{
		"": "the text to find", "where=card": "'card'", "text=a&timeout=2h": "up to 1h", "text=a&maxBytes=lots": "500MiB",
		"text=a&matchCase=maybe": "1 or 0", "text=a&next=x": "earlier response", "text=other&next=" + first.Next: "the same topic",
	} {
		wantProblem(t, c.get(t, path+query), http.StatusBadRequest, want)
	}
	wantProblem(t, c.get(t, "/api/v1/topics/absent/search?text=a"), http.StatusNotFound, "absent")
	c.BodySearches.Used = call.MaxBodySearches
	wantProblem(t, c.get(t, path+"text=a"), http.StatusServiceUnavailable, "limit of 2")
}

func TestBodySearchIsAuditedWithoutItsText(t *testing.T) {
	log := &fakeAudit{}
	c := newConsole(t, func(o *sources.Options) { withBodies(o); o.Audit = log })
	lastSearchLine(t, c.get(t, "/api/v1/topics/orders/search?text=again&from=2026-01-02T03:04:05Z&to=2026-01-03T00:00:00Z"))
	text, _ := json.Marshal(log.records)
	if r := log.records; len(r) != 1 || r[0].Kind != audit.KindRead || r[0].Action != "message.search" ||
		r[0].Resource != "Topic:orders" || r[0].Details["from"] != "2026-01-02T03:04:05Z" || strings.Contains(string(text), "again") {
		t.Errorf("got %s", text)
	}
}

func TestBodySearchNamesTheMessagesThatHaveYetToArrive(t *testing.T) {
	due := []inspect.Scheduled{{Topic: "orders", Stored: time.Now().Add(-time.Minute).UnixMilli()}}
	c := newConsole(t, func(o *sources.Options) { withBodies(o); withOperator(&fakeOperator{due: due})(o) })
	got := lastSearchLine(t, c.get(t, "/api/v1/topics/orders/search?text=refund"))
	if len(got.Gaps) != 1 || got.Gaps[0].Code != api.GapPending || strings.Contains(got.Text, "whole") {
		t.Errorf("got %+v", got)
	}
}
