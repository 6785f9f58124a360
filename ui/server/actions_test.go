package server

import (
	"bufio"
	"bytes"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/messages"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func offsetsOf(letters []inspect.DeadLetter) (out []string) {
	for _, d := range letters {
		out = append(out, fmt.Sprintf("%s/%d", d.Broker[len("broker-"):], d.Offset))
	}
	return out
}

// Dead letters of all broker groups form one paginated list, newest first.
func TestListDeadLetters(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(3, "broker-a", "broker-b"),
		deletes: map[string]int64{"broker-a": 1_700_000_200_000, "broker-b": 1_700_000_100_000}}
	c := newConsole(t, withOperator(o))
	list := decode[api.DeadLetters](t, c.get(t, "/api/v1/dead-letters/billing?limit=4"))
	if got := offsetsOf(list.Letters); list.Total != 6 ||
		!reflect.DeepEqual(got, []string{"b/2", "a/2", "b/1", "a/1"}) || list.Next == "" ||
		list.DeletesAt != 1_700_000_100_000 {
		t.Fatalf("%v of %d, then %q", got, list.Total, list.Next)
	}
	list = decode[api.DeadLetters](t, c.get(t, "/api/v1/dead-letters/billing?before="+list.Next))
	if got := offsetsOf(list.Letters); !reflect.DeepEqual(got, []string{"b/0", "a/0"}) || list.Next != "" {
		t.Fatalf("second page: %v, then %q", got, list.Next)
	}
	o.letters["broker-a"][1].Resent = 1
	o.letters["broker-a"][0].Reason, o.letters["broker-b"][0].Reason = message.DeadTimeout, message.DeadFailed
	for query, want := range map[string][]string{
		"topic=payments": {"b/1", "a/1"}, "key=k3": {"b/1"}, "key=all&state=open": {"b/2", "a/2", "b/1", "b/0", "a/0"},
		"state=resent": {"a/1"}, "reason=timeout": {"a/0"}, "reason=unknown": {"b/2", "a/2", "b/1", "a/1"},
		"id=ID4": {"a/2"}, "from=1700000004000000": {"b/2", "a/2"}, "to=1700000001000000": {"a/0"},
		"tag=none": nil,
	} {
		list := decode[api.DeadLetters](t, c.get(t, "/api/v1/dead-letters/billing?"+query))
		if got := offsetsOf(list.Letters); !reflect.DeepEqual(got, want) || list.Scanned != 6 {
			t.Errorf("%s: %v of %d", query, got, list.Scanned)
		}
	}
	wantProblem(t, c.get(t, "/api/v1/dead-letters/none"), 404, "none")
	wantProblem(t, c.get(t, "/api/v1/dead-letters/billing?state=odd"), 400, "odd", "open, resent")
	wantProblem(t, c.get(t, "/api/v1/dead-letters/billing?reason=odd"), 400, "odd",
		"failed, timeout, given-up, unblocked, unsubscribed, unknown")
	wantProblem(t, c.get(t, "/api/v1/dead-letters/billing?before=x"), 400, "before", "x")
	wantProblem(t, newConsole(t, nil).get(t, "/api/v1/dead-letters/billing"), 503, "not connected to a broker")
}

// For any distribution, retention and page size, pagination returns each dead letter once, newest first.
func TestDeadLetterPagination(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := []string{"broker-a", "broker-b", "broker-c"}
		o := &fakeOperator{letters: lettersOf(rapid.IntRange(0, 450).Draw(t, "letters"), names...)}
		for _, n := range names {
			o.letters[n] = o.letters[n][:rapid.IntRange(0, len(o.letters[n])).Draw(t, n)]
		}
		o.first = rapid.Int64Range(0, 3).Draw(t, "first")
		want := 0
		for _, n := range names {
			want += max(0, len(o.letters[n])-int(o.first))
			if len(o.letters[n]) == 0 {
				o.letters[n] = nil
			}
		}
		part := rapid.IntRange(1, 300).Draw(t, "part")
		seen, last, before := map[string]bool{}, int64(1<<62), map[string]int64{}
		for {
			w, err := messages.NewLetterWalk(o, "billing", names, before)
			if err != nil {
				t.Fatal(err)
			}
			for range part {
				d, ok, err := w.Next()
				if err != nil {
					t.Fatal(err)
				}
				if !ok {
					break
				}
				if d.Stored > last || seen[d.UniqKey] {
					t.Fatalf("%+v after %d, seen %t", d, last, seen[d.UniqKey])
				}
				seen[d.UniqKey], last = true, d.Stored
			}
			next := w.Cursor()
			if next == "" {
				break
			}
			before, err = messages.ParseCursor(next)
			if err != nil {
				t.Fatal(err)
			}
		}
		if len(seen) != want {
			t.Fatalf("%d letters of %d", len(seen), want)
		}
	})
}

// The property: at ten times the page size, the pages of a filtered list are the filtered truth.
func TestFilteredDeadLettersAreAllListed(t *testing.T) {
	const page = 200
	o := &fakeOperator{letters: lettersOf(5*page, "broker-a", "broker-b")}
	c := newConsole(t, withOperator(o))
	rapid.Check(t, func(rt *rapid.T) {
		topic := rapid.SampledFrom([]string{"", "orders", "payments"}).Draw(rt, "topic")
		key := fmt.Sprint("k", rapid.IntRange(0, 10*page).Draw(rt, "key"))
		if rapid.IntRange(0, 19).Draw(rt, "all") == 0 {
			key = "all"
		}
		var got, want []string
		for _, d := range slices.Concat(o.letters["broker-a"], o.letters["broker-b"]) {
			if (topic == "" || d.Topic == topic) && slices.Contains(strings.Fields(d.Keys), key) {
				want = append(want, d.UniqKey)
			}
		}
		for next, isFirst := "", true; next != "" || isFirst; isFirst = false {
			list := decode[api.DeadLetters](t, c.get(t, fmt.Sprintf("/api/v1/dead-letters/billing?limit=%d&topic=%s&key=%s&before=%s", page, topic, key, next)))
			for _, d := range list.Letters {
				got = append(got, d.UniqKey)
			}
			next = list.Next
		}
		if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			rt.Fatalf("got %d dead letters, want %d", len(got), len(want))
		}
	})
}

// Each dead letter gets its own outcome. One that was already resent is skipped unless the request's "again" field is
// true.
func TestResendDeadLetters(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(9, "broker-a")}
	c := newConsole(t, withOperator(o))
	ask := `{"letters":[{"broker":"broker-a","offset":1},{"broker":"broker-a","offset":1},{"broker":"broker-a","offset":7},{"broker":"broker-a","offset":8},{"broker":"broker-a","offset":99}]}`
	got := decode[api.ResentLetters](t, post(c, "/dead-letters/billing/resend", ask))
	var outcomes []string
	for _, r := range got.Outcomes {
		outcomes = append(outcomes, r.Outcome)
	}
	if want := []string{"resent", "already", "unknown", "refused", "missing"}; !reflect.DeepEqual(outcomes, want) {
		t.Fatalf("outcomes %v", outcomes)
	}
	if r := got.Outcomes[0]; r.At == 0 || r.Topic != "%RETRY%billing" || r.CopyPosition != 99 ||
		got.Outcomes[3].Why != "topic[%RETRY%billing] not exist" {
		t.Errorf("%+v", got.Outcomes)
	}
	again := decode[api.ResentLetters](t,
		post(c, "/dead-letters/billing/resend", `{"letters":[{"broker":"broker-a","offset":1}],"again":true}`))
	if again.Outcomes[0].Outcome != "resent" ||
		o.calls[len(o.calls)-1] != "resend billing broker-a/1 true console, 192.0.2.1" {
		t.Errorf("%+v, calls %q", again, o.calls)
	}
	if !strings.Contains(c.log.String(), "act=\"resend dead letters\"") ||
		!strings.Contains(c.log.String(), "by=\"console, 192.0.2.1\"") {
		t.Errorf("the log does not name the user: %s", c.log)
	}
}

// An edited copy differs in exactly the fields that the request sets.
func TestResendEditedDeadLetter(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(1, "broker-a")}
	c := newConsole(t, withOperator(o))
	const path = "/dead-letters/billing/resend-changed"
	for body, want := range map[string]string{
		`"body":"né\r\n","tags":""`:                       "né\r\n",
		`"body":"/wA=","bodyEncoding":"base64","tags":""`: "\xff\x00",
		`"tags":""`: "",
	} {
		r := decode[api.ResentLetter](t, post(c, path, `{"broker":"broker-a","offset":0,"again":true,`+body+`}`))
		if x := o.change; r.Outcome != "resent" || x == nil || string(x.Body) != want || x.NewBody != (want != "") ||
			x.Tags == nil || x.Keys != nil {
			t.Errorf("%s: %+v as %+v", body, r, x)
		}
	}
	long := `{"broker":"broker-a","offset":0,"again":true,"body":"` + strings.Repeat("x", 4<<20) + `"}`
	if r := decode[api.ResentLetter](t, post(c, path, long)); r.Outcome != "resent" || len(o.change.Body) != 4<<20 {
		t.Errorf("4 MiB: %+v", r)
	}
	wantProblem(t, post(c, path, `{"broker":"none","offset":0}`), 400, "none", "broker-a")
	wantProblem(t, post(c, path, `{"broker":"broker-a","body":"%","bodyEncoding":"base64"}`), 400, "base64")
	wantProblem(t, post(c, path, `{"broker":"broker-a","body":"x","bodyEncoding":"hex"}`), 400, "hex", "text, base64")
}

func TestResetOffsets(t *testing.T) {
	o := &fakeOperator{}
	c := newConsole(t, withOperator(o))
	for name, x := range map[string]struct {
		body string
		did  []string
		n    int
	}{
		"whole group": {`{"to":"earliest"}`, []string{"plan audit orders -1 0 -1", "plan audit payments -1 0 -1"}, 4},
		"one topic":   {`{"to":"latest","topic":"orders"}`, []string{"plan audit orders -1 -1 -1"}, 2},
		"time": {`{"to":"time","topic":"orders","storedMillis":1700000000000,"queueId":0}`,
			[]string{"plan audit orders 0 1700000000000 -1"}, 2},
		"offset": {`{"to":"offset","topic":"orders","queueId":3,"offset":12,"brokerGroup":"broker-b"}`,
			[]string{"plan audit orders 3 -1 12"}, 1},
	} {
		o.calls = nil
		plan := decode[api.ResetPlan](t, post(c, "/groups/audit/offsets/plan", x.body))
		if !reflect.DeepEqual(o.calls, x.did) || len(plan.Queues) != x.n || plan.Online {
			t.Errorf("%s: %+v, calls %q", name, plan, o.calls)
		}
	}
	o.calls = nil
	got := decode[api.ResetOutcomes](t,
		post(c, "/groups/audit/offsets/reset",
			`{"queues":[{"brokerGroup":"broker-a","topic":"orders","queueId":0,"offset":2},{"brokerGroup":"broker-a","topic":"orders","queueId":1,"offset":7}]}`))
	if len(got.Outcomes) != 2 || got.Outcomes[0].Outcome != "moved" || got.Outcomes[1].Outcome != "refused" ||
		!strings.Contains(got.Outcomes[1].Why, "[8-9]") || o.calls[0] != "reset audit broker-a/orders/0 2" {
		t.Errorf("%+v, calls %q", got, o.calls)
	}
}

func TestCloneOffsets(t *testing.T) {
	o := &fakeOperator{}
	c := newConsole(t, withOperator(o))
	if w := post(c, "/groups/audit/offsets/clone", `{"from":"billing","topic":"orders"}`); w.Code != 200 ||
		o.calls[0] != "clone billing audit orders" {
		t.Errorf("%d %s, calls %q", w.Code, w.Body, o.calls)
	}
	o.calls = nil
	plan := decode[api.ResetPlan](t, post(c, "/groups/audit/offsets/plan", `{"to":"group","from":"billing"}`))
	source, _ := c.broker.InspectGroup("billing")
	for _, q := range source.Queues {
		previewed := slices.Contains(o.calls, fmt.Sprintf("plan audit %s %d -1 %d", q.Topic, q.QueueID, min(max(q.Committed, q.Min), q.Max)))
		if isCloned := q.Committed >= 0 && !strings.HasPrefix(q.Topic, "%RETRY%"); previewed != isCloned || len(plan.Queues) == 0 {
			t.Errorf("%+v is cloned: %v, but the preview has asked for %q", q, isCloned, o.calls)
		}
	}
	wantProblem(t, post(c, "/groups/billing/offsets/clone", `{"from":"audit"}`), 409, "online consumers: 1", "force")
	if w := post(c, "/groups/billing/offsets/clone", `{"from":"audit","force":true}`); w.Code != 200 {
		t.Errorf("with force: %d %s", w.Code, w.Body)
	}
}

func TestTheNewestOfManyTransactionsIsFound(t *testing.T) {
	o := &fakeOperator{}
	for i := range 10 * api.MaxLimit {
		o.halves = append(o.halves, inspect.Transaction{Topic: "orders", Keys: fmt.Sprint("k", i), UniqKey: fmt.Sprint("ID", i)})
	}
	c, newest := newConsole(t, withOperator(o)), o.halves[len(o.halves)-1]
	for _, query := range []string{"key=" + newest.Keys, "id=" + newest.UniqKey} {
		if l := decode[inspect.TransactionList](t, c.get(t, "/api/v1/transactions?"+query)); len(l.Halves) != 1 || l.Halves[0].Keys != newest.Keys {
			t.Errorf("%s: %+v", query, l)
		}
	}
}

func TestTransactionsAndScheduled(t *testing.T) {
	o := &fakeOperator{
		halves: []inspect.Transaction{{Group: "g", Topic: "orders", Keys: "k1 k2", UniqKey: "A"},
			{Group: "h", Topic: "orders", Keys: "k3", UniqKey: "B"}},
		due: []inspect.Scheduled{{UniqKey: "A"}, {UniqKey: "B"}}, outcome: "too-late",
	}
	c := newConsole(t, withOperator(o))
	for query, want := range map[string]int{"": 2, "?limit=1": 1, "?producerGroup=h": 1, "?key=k2": 1, "?id=B": 1,
		"?topic=none": 0} {
		if l := decode[inspect.TransactionList](t, c.get(t, "/api/v1/transactions"+query)); len(l.Halves) != want ||
			l.Open != 2 {
			t.Errorf("%s: %+v", query, l)
		}
	}
	if w := post(c, "/transactions/decide",
		`{"broker":"broker-b","halfOffset":3,"position":99,"decision":"rollback","reason":"the producer is gone"}`); w.Code != 200 || o.calls[0] != "rollback broker-b 3 99" {
		t.Errorf("%d %s, calls %q", w.Code, w.Body, o.calls)
	}
	if !strings.Contains(c.log.String(), "the producer is gone") {
		t.Error("the log has no reason")
	}
	if l := decode[inspect.ScheduledList](t, c.get(t, "/api/v1/scheduled/next?limit=1")); l.Pending != 2 ||
		len(l.Messages) != 1 {
		t.Errorf("%+v", l)
	}
	if a := decode[api.Cancelled](t,
		post(c, "/scheduled/cancel", `{"topic":"orders","recallHandle":"abc"}`)); a.Outcome != "too-late" {
		t.Errorf("%+v", a)
	}
	o.err = rejection{604, "it was committed by its producer"}
	wantProblem(t, post(c, "/transactions/decide",
		`{"broker":"broker-b","halfOffset":3,"position":99,"decision":"commit"}`), 409, "committed by its producer")
	o.err = errors.New("connection reset")
	wantProblem(t, post(c, "/scheduled/cancel", `{"topic":"orders","recallHandle":"abc"}`), 502, "outcome is unknown")
}

func TestClientQueries(t *testing.T) {
	o := &fakeOperator{response: []byte(`{"autoCommit":true,"consumeResult":"CR_THROW_EXCEPTION","order":false,"remark":"java.lang.IllegalStateException","spentTimeMills":12}`)}
	c := newConsole(t, withOperator(o))
	v := decode[api.Verified](t,
		post(c, "/messages/ID1/verify",
			`{"consumerGroup":"billing","clientId":"c1","broker":"broker-a","topic":"orders"}`))
	if v.Result != "CR_THROW_EXCEPTION" || v.Millis != 12 || o.calls[0] != "verify ID1 billing c1 broker-a orders" {
		t.Errorf("%+v, calls %q", v, o.calls)
	}
	o.response = []byte(`{"jstack":"TID: 1 STATE: WAITING","mqTable":{{"brokerName":"broker-a","queueId":2,"topic":"orders"}:{"cachedMsgCount":4,"commitOffset":17,"locked":true},{"brokerName":"broker-a","queueId":1,"topic":"orders"}:{"commitOffset":9}},"properties":{"PROP_CLIENT_VERSION":"V5_3_2","n":8},"statusTable":{"orders":{"consumeOKTPS":1.5,"consumeFailedMsgs":3}},"subscriptionSet":[{"topic":"orders"},{"topic":"b"}]}`)
	r := decode[api.Running](t,
		post(c, "/clients/running", `{"consumerGroup":"billing","clientId":"c1","jstackEnable":true}`))
	if len(r.Queues) != 2 || r.Queues[0].QueueID != 1 || r.Queues[1].Committed != 17 || !r.Queues[1].Locked ||
		r.Topics[0].OKTPS != 1.5 || r.Properties["n"] != "8" || r.Stacks != "TID: 1 STATE: WAITING" {
		t.Errorf("%+v", r)
	}
	o.response = []byte("{\"mqTable\":{}, \"jstack\":\"goroutine 1 [running]:\n\tmain.go:7\" }") // the Go client does not escape newlines
	if r := decode[api.Running](t,
		post(c, "/clients/running",
			`{"consumerGroup":"billing","clientId":"c1"}`)); r.Stacks != "goroutine 1 [running]:\n\tmain.go:7" {
		t.Errorf("%q", r.Stacks)
	}
	for number, name := range map[string]string{`1`: "CR_LATER", `"CR_COMMIT"`: "CR_COMMIT", `5`: "CR_RETURN_NULL",
		`17`: "17", `null`: "null"} {
		if v, err := consumption.ParseConsumeResult([]byte(`{"consumeResult":` + number + `}`)); err != nil || v.Result != name {
			t.Errorf("%s is %+v: %v", number, v, err)
		}
	}
	for _, bad := range []string{`{"mqTable":{{"a":1`, `nonsense`} {
		o.response = []byte(bad)
		wantProblem(t, post(c, "/clients/running", `{"consumerGroup":"billing","clientId":"c1"}`), 502,
			"cannot parse the client's response")
	}
	consumption.EmptyWait = time.Millisecond
	o.response = nil // a Go client that has just started
	wantProblem(t, post(c, "/clients/running", `{"consumerGroup":"billing","clientId":"c1"}`), 503, "no statistics yet")
}

// Cross-origin requests, forms, invalid values and requests to a read-only console never reach the broker.
func TestRejectedActions(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(1, "broker-a")}
	c := newConsole(t, withOperator(o))
	closed := newConsole(t, func(to *sources.Options) { withOperator(o)(to); to.NoChanges = "console.actions is false" })
	many := strings.Repeat(`{"broker":"broker-a","offset":0},`, messages.MaxResend) + `{"broker":"broker-a","offset":0}`
	queues := strings.Repeat(`{"brokerGroup":"broker-a","topic":"t","queueId":0,"offset":0},`, consumption.MaxResetQueues) +
		`{"brokerGroup":"broker-a","topic":"t","queueId":0,"offset":0}`
	paths := map[string]string{
		"/dead-letters/billing/resend":  `{"letters":[{"broker":"broker-a","offset":0}]}`,
		"/groups/billing/offsets/plan":  `{"to":"latest"}`,
		"/groups/billing/offsets/reset": `{"queues":[{"brokerGroup":"broker-a","topic":"t","queueId":0,"offset":0}]}`,
		"/groups/audit/offsets/clone":   `{"from":"billing"}`,
		"/transactions/decide":          `{"broker":"broker-a","decision":"commit"}`,
		"/scheduled/cancel":             `{"topic":"t","recallHandle":"h"}`,
		"/messages/A/verify":            `{"consumerGroup":"g","clientId":"c","broker":"broker-a","topic":"t"}`,
		"/clients/running":              `{"consumerGroup":"g","clientId":"c"}`,
		"/topics/orders/send":           `{"body":"x"}`,
	}
	for path, body := range paths {
		for name, w := range map[string]int{
			"other site":       post(c, path, body, "Origin", "http://evil.example").Code,
			"cross-site fetch": post(c, path, body, "Sec-Fetch-Site", "cross-site").Code,
			"read-only":        post(closed, path, body).Code,
		} {
			if w != http.StatusForbidden {
				t.Errorf("%s %s: %d", name, path, w)
			}
		}
		if w := post(c, path, body, "Content-Type", "text/plain"); w.Code != http.StatusUnsupportedMediaType {
			t.Errorf("text %s: %d", path, w.Code)
		}
		if w := c.get(t, "/api/v1"+path); w.Code == http.StatusOK {
			t.Errorf("GET %s: %d", path, w.Code)
		}
	}
	long := strings.Repeat("x", call.MaxTextBytes+1)
	for _, x := range []struct{ path, body, says string }{
		{"/dead-letters/billing/resend", `{"letters":[]}`, "1 to 100"},
		{"/dead-letters/billing/resend", `{"letters":[` + many + `]}`, "101"},
		{"/dead-letters/billing/resend", `{"letters":[{"broker":"x","offset":0}]}`, "broker-a, broker-b"},
		{"/dead-letters/billing/resend", `{"letters":[{"broker":"broker-a","offset":-1}]}`, "0 or greater"},
		{"/groups/billing/offsets/plan", `{"to":"tomorrow"}`, "earliest, latest, time, offset"},
		{"/groups/billing/offsets/plan", `{"to":"time","storedMillis":-4}`, "-4"},
		{"/groups/billing/offsets/plan", `{"to":"offset","offset":4,"topic":"t"}`, "queueId"},
		{"/groups/billing/offsets/plan", `{"to":"latest","queueId":3}`, "together with topic"},
		{"/groups/billing/offsets/reset", `{"queues":[` + queues + `]}`, "1001"},
		{"/groups/billing/offsets/reset", `{"queues":[{"brokerGroup":"broker-a","topic":"t","queueId":-1}]}`, "-1, 0"},
		{"/groups/billing/offsets/reset", `{"queues":[{"brokerGroup":"broker-a","topic":"` + long + `","queueId":1}]}`,
			"513"},
		{"/groups/audit/offsets/clone", `{"from":"nobody"}`, "nobody"},
		{"/groups/audit/offsets/clone", `{"from":"audit"}`, "another"},
		{"/transactions/decide", `{"broker":"broker-a","decision":"maybe"}`, "commit, rollback"},
		{"/transactions/decide", `{"broker":"broker-a","decision":"commit","reason":"` + long + `"}`, "513"},
		{"/scheduled/cancel", `{"topic":"t","recallHandle":"` + strings.Repeat("x", messages.MaxHandleBytes+1) + `"}`, "2049"},
		{"/messages/A/verify", `{"consumerGroup":"g","broker":"broker-a","topic":"t"}`, "clientId"},
		{"/clients/running", `{"consumerGroup":"","clientId":"c"}`, "consumerGroup"},
		{"/topics/orders/send", `{"body":""}`, "at least 1 byte"},
		{"/topics/orders/send", `{"body":"x","delayMillis":-1}`, "-1"},
		{"/clients/running", `{"consumerGroup":"g","clientId":"c","odd":1}`, "odd"},
	} {
		wantProblem(t, post(c, x.path, x.body), http.StatusBadRequest, x.says)
	}
	wantProblem(t, post(c, "/groups/none/offsets/plan", `{"to":"latest"}`), 404, "none")
	if len(o.calls) > 0 {
		t.Errorf("the broker received %q", o.calls)
	}
	if a := decode[api.Actions](t, closed.get(t, "/api/v1/actions")); a.Allowed || a.Why != "console.actions is false" {
		t.Errorf("%+v", a)
	}
	if a := decode[api.Actions](t, c.get(t, "/api/v1/actions")); !a.Allowed {
		t.Errorf("%+v", a)
	}
}

// A spreadsheet must not run message content as a formula.
func TestExportsAsCSV(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(8, "broker-a")}
	hostile := []string{`=1+1`, `+1`, `-1`, `@SUM(A1)`, "\tx", "\rx", "a\"b,c\r\nd", "plain"}
	for i := range o.letters["broker-a"] {
		o.letters["broker-a"][7-i].Keys = hostile[i]
		o.letters["broker-a"][7-i].Reason = message.DeadFailed
	}
	c := newConsole(t, withOperator(o))
	w := c.get(t, "/api/v1/dead-letters/billing/export?format=csv")
	if !strings.HasPrefix(w.Header().Get("Content-Disposition"), "attachment") ||
		w.Header().Get("X-Content-Type-Options") != "nosniff" {
		t.Errorf("headers %v", w.Header())
	}
	if !bytes.Equal(w.Body.Next(3), []byte("\ufeff")) {
		t.Fatal("the file does not start with a byte order mark")
	}
	rows, err := csv.NewReader(w.Body).ReadAll()
	if err != nil || len(rows) != 9 || !reflect.DeepEqual(rows[0], append(slices.Clone(messages.ExportColumns), "reason", "businessId")) ||
		rows[1][len(messages.ExportColumns)] != message.DeadFailed {
		t.Fatalf("%v %q", err, rows)
	}
	for i, want := range []string{`'=1+1`, `'+1`, `'-1`, `'@SUM(A1)`, "'\tx", "'\rx", "a\"b,c\nd", "plain"} {
		if got := rows[i+1][6]; got != want { // encoding/csv converts \r\n to \n
			t.Errorf("%q became %q", want, got)
		}
	}
	wantProblem(t, c.get(t, "/api/v1/dead-letters/billing/export?format=pdf"), 400, "pdf", "csv, json, jsonl, xlsx")
}

func TestExportsHaveUserProperties(t *testing.T) {
	c := newConsole(t, withOperator(&fakeOperator{letters: lettersOf(2, "broker-a")}))
	raw := newMessage("%DLQ%billing", 0, []byte("parcel"), []string{"TAGS", "paid", "shop", "A&B"})
	message.Place(raw, 0, 1, 1001, 1_700_000_000_005)
	c.broker.stored[1001] = raw
	for format, parts := range map[string][]string{
		"jsonl": {`,"properties":{"shop":"A\u0026B"}}` + "\n"},
		"csv":   {",businessId,properties\r\n", `,"{""shop"":""A&B""}"` + "\r\n"},
	} {
		got := c.get(t, "/api/v1/dead-letters/billing/export?bodies=1&format="+format).Body.String()
		for _, want := range parts {
			if !strings.Contains(got, want) {
				t.Errorf("%s lacks %q: %s", format, want, got)
			}
		}
	}
}

func TestExportsAsLines(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(2, "broker-a")}
	c := newConsole(t, withOperator(o))
	raw := newMessage("%DLQ%billing", 0, []byte("\xff\x00"), nil)
	message.Place(raw, 0, 1, 1001, 1_700_000_000_005)
	c.broker.stored[1001] = raw
	w := c.get(t, "/api/v1/dead-letters/billing/export?format=jsonl&bodies=1")
	var lines []map[string]any
	for line := range strings.Lines(w.Body.String()) {
		var v map[string]any
		if err := json.Unmarshal([]byte(line), &v); err != nil {
			t.Fatal(err)
		}
		lines = append(lines, v)
	}
	if len(lines) != 2 || lines[0]["body"] != "/wA=" || lines[0]["bodyEncoding"] != "base64" ||
		lines[1]["body"] != "" || lines[0]["uniqKey"] != "ID1" {
		t.Fatalf("%v", lines)
	}
}

// An export that reaches a limit reports it in its last line.
func TestExportTruncation(t *testing.T) {
	o := &fakeOperator{letters: lettersOf(600, "broker-a")}
	for name, x := range map[string]struct {
		change func(*messages.Export)
		says   string
		lines  int
	}{
		"letters": {func(e *messages.Export) { e.Max = 501 }, "truncated at the limit of 501 dead letters; 600 are stored",
			502},
		"bytes": {func(e *messages.Export) { e.MaxBytes = 1 }, "limit of 1 bytes", 2},
		"broker": {func(*messages.Export) { o.err = errors.New("index is damaged") },
			"truncated after 0 dead letters: cannot read the next one: index is damaged", 1},
	} {
		o.err = nil
		walk, err := messages.NewLetterWalk(o, "billing", []string{"broker-a"}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var b bytes.Buffer
		e := &messages.Export{Walk: walk, Matches: new(messages.LetterQuery).Filter(nil), Out: bufio.NewWriter(&b),
			Max: messages.MaxExportLetters, MaxBytes: messages.MaxExportBytes}
		e.SetFormat("jsonl")
		x.change(e)
		if err := e.Run(context.Background()); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSpace(b.String()), "\n")
		if len(lines) != x.lines || !strings.Contains(lines[len(lines)-1], x.says) {
			t.Errorf("%s: %d lines, the last is %s", name, len(lines), lines[len(lines)-1])
		}
	}
}
