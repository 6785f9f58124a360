package server

import (
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// fakeAudit keeps the records that it is given, and responds to searches with one of its pages at a time.
type fakeAudit struct {
	mu      sync.Mutex
	records []audit.Record
	pages   []audit.Result
	queries []audit.Query
}

func (f *fakeAudit) Add(r audit.Record) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.records = append(f.records, r)
}

func (f *fakeAudit) Search(_ context.Context, q audit.Query) (audit.Result, error) {
	f.queries = append(f.queries, q)
	if f.pages == nil {
		return audit.Result{Records: slices.Clone(f.records)}, nil
	}
	if len(f.queries) > len(f.pages) {
		return audit.Result{}, errors.New("no leader")
	}
	return f.pages[len(f.queries)-1], nil
}

// take returns the records since the last call, each as one line.
func (f *fakeAudit) take() string {
	var lines []string
	for _, r := range f.records {
		line := fmt.Sprint(r.Kind, " ", r.Action, " ", r.Resource, " ", r.User, " ", r.Outcome, " ", r.Changes)
		lines = append(lines, strings.Join(strings.Fields(strings.TrimSuffix(line, "[]")), " "))
	}
	f.records = nil
	return strings.Join(lines, "\n")
}

// auditedConsole has the super user root, and ann, who may neither change anything nor read messages.
func auditedConsole(t *testing.T) (*console, *fakeAudit) {
	log := &fakeAudit{}
	return newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{letters: lettersOf(2, "broker-a")})(o)
		o.Audit, o.Registry, o.Cluster = log, &sealingRegistry{}, &fakeCluster{}
		o.Controls = &fakeControls{}
		o.People = &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true}, "ann": {Name: "ann"}}}
	}), log
}

func postAs(c *console, user func(*http.Request), path, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "http://127.0.0.1:8080"+apiPrefix+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	user(r)
	w := httptest.NewRecorder()
	c.ServeHTTP(w, r)
	return w
}

func TestEveryPostIsAudited(t *testing.T) {
	changeNothing := []string{"/alerting/preview", "/definitions/parse", "/groups/:group/offsets/plan", "/session",
		"/groups/:group/replays/preview", "/migration/preview",
		"/reconciliation/keys", "/reconciliation/keys/export", "/message-outcomes", "/message-previews",
		"/session/end", "/clients/running"}
	c, log := auditedConsole(t)
	root := signedIn(t, c, "root")
	for _, op := range c.operations {
		route := op.Path
		if op.Method != http.MethodPost || slices.Contains(changeNothing, route) {
			continue
		}
		log.records = nil
		w := postAs(c, root, regexp.MustCompile(`:\w+`).ReplaceAllString(route, "2"), "{}")
		if len(log.records) != 1 {
			t.Errorf("%s (status %d) left %d records, want 1", route, w.Code, len(log.records))
			continue
		}
		r := log.records[0]
		if r.Kind != audit.KindChange || r.User != "root" || r.Address != "192.0.2.1" || r.Action == audit.ActionRequest ||
			r.RequestID != w.Header().Get("X-Request-Id") || (r.Outcome == audit.OK) != (w.Code == http.StatusOK) {
			t.Errorf("%s (status %d) was recorded as %+v", route, w.Code, r)
		}
	}
}

func TestAuditRecords(t *testing.T) {
	c, log := auditedConsole(t)
	c.broker.store(1000, 0, 0, []byte("SECRET body"), "UNIQ_KEY", "ID1")
	users := map[string]func(*http.Request){"root": signedIn(t, c, "root"), "ann": signedIn(t, c, "ann"),
		"": func(*http.Request) {}, "basic": func(r *http.Request) { r.SetBasicAuth("root", "rootroot") },
		"wrong": func(r *http.Request) { r.SetBasicAuth("root", "SECRET") }}
	if got := log.take(); got != "sign-in session.start root ok\nsign-in session.start ann ok" {
		t.Errorf("got %q", got)
	}
	const rule = `"rules":[{"rule":{"name":"big","type":"signal","signal":"backlog","threshold":`
	const receiver = `{"receivers":[{"receiver":{"name":"hook","type":"webhook","match":{}},"url":`
	for _, step := range []struct{ user, path, body, want string }{ // a step without a body is a GET
		{"", "/session", `{"name":"root","secret":"SECRET"}`, "sign-in session.start root denied"},
		{"wrong", "/topics", "", "sign-in session.start root denied"},
		{"basic", "/topics", "", "sign-in session.start root ok"},
		{"", "/topics/orders", "", "denial request Topic:orders denied"},
		{"root", "/topics", "", ""},
		{"ann", "/cluster/nodes/2/drain", "{}", "denial cluster.drain Node:2 ann denied"},
		{"ann", "/audit", "", "denial request ann denied"},
		{"ann", "/audit/export?format=csv", "", "denial audit.export ann denied"},
		{"ann", "/messages/ID1/body?position=1000", "", "denial message.read Topic:orders ann denied"},
		{"root", "/messages/ID1/body?position=1000", "", "read message.read Topic:orders root ok"},
		{"root", "/messages/ID1/raw?position=1000", "", "read message.download Topic:orders root ok"},
		{"root", "/messages/ID2/body?position=7", "", ""},
		{"root", "/topics/orders/tail", "", "read message.browse Topic:orders root ok"},
		{"root", "/dead-letters/billing/export?format=csv&bodies=1", "", "export dead-letter.export Group:billing root ok"},
		{"root", "/topics/orders/send", `{"body":"SECRET"}`, "change message.send Topic:orders root ok"},
		{"root", "/dead-letters/billing/resend-changed", `{"broker":"broker-a","body":"SECRET!","bodyEncoding":"base64"}`,
			"change dead-letter.resend-changed Group:billing root failed"},
		{"root", "/topics/orders/queues", `{"writeQueues":8,"readQueues":9}`,
			`change topic.update Topic:orders root ok [queues: "4" -> "8" readQueues: "4" -> "9"]`},
		{"root", "/groups/audit/offsets/reset", `{"queues":[{"brokerGroup":"broker-a","topic":"orders","offset":5}]}`,
			`change offsets.reset Group:audit root ok [orders broker-a/0: "" -> "5"]`},
		{"root", "/cluster/groups/broker-a/members", `{"add":4}`,
			`change cluster.change-replicas BrokerGroup:broker-a root ok [replicas: "" -> "4"]`},
		{"root", "/cluster/retention", `{"keepFor":"7d","dryRun":true}`, ""},
		{"root", "/definitions/apply", `{"mode":"update","topics":[{"name":"orders","team":"shop"},{"name":"flaky"},{"name":"c"}]}`,
			`change topic.update Topic:orders root ok [team: "" -> "shop"]` + "\nchange topic.update Topic:flaky root unknown"},
		{"root", "/definitions/delete", `{"topics":["orders"],"dryRun":true}`, ""},
		{"root", "/definitions/delete", `{"topics":["orders"]}`,
			`change topic.delete Topic:orders root ok [name: "orders" -> "" queues: "4" -> "" team: "shop" -> ""]`},
		{"root", "/alerting", `{` + rule + `"5"}}]}`, `change rule.create Rule:big root ok [*threshold: "" -> "5"*]`},
		{"root", "/alerting", `{` + rule + `"6"}}]}`, `change rule.update Rule:big root ok [threshold: "5" -> "6"]`},
		{"root", "/alerting", `{` + rule + `"7"},"ifVersion":0}]}`, "change alerting.change root failed"},
		{"root", "/alerting", receiver + `"ftp://hooks.example/SECRET"}]}`, "change alerting.change root failed"},
		{"root", "/alerting", receiver + `"https://hooks.example/SECRET","secret":"SECRET-0123456789"}]}`,
			`change receiver.create Receiver:hook root ok [*secret: "" -> "(hidden)"*url: "" -> "(hidden)"]`},
	} {
		if step.body == "" {
			request(c, http.MethodGet, apiPrefix+step.path, users[step.user])
		} else {
			postAs(c, users[step.user], step.path, step.body)
		}
		if all, _ := json.Marshal(log.records); strings.Contains(string(all), "SECRET") {
			t.Errorf("%s: a secret is in %s", step.path, all)
		}
		want := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(step.want), `\*`, ".*") + "$")
		if got := log.take(); !want.MatchString(got) {
			t.Errorf("%s %s as %q:\ngot  %s\nwant %s", step.path, step.body, step.user, got, step.want)
		}
	}
}

func TestTokensAndProviderSignInsAreAudited(t *testing.T) {
	log := &fakeAudit{}
	c := newConsole(t, func(o *sources.Options) {
		o.Audit, o.Registry, o.Cluster, o.Provider = log, &sealingRegistry{}, &fakeCluster{}, &fakeProvider{}
		o.People = &fakeUsers{by: map[string]sources.User{"root": {Name: "root", MayChange: true, Super: true}}}
	})
	signInAt(t, c, "/", codeOf("1", "ann", "root"))
	signInAt(t, c, "/", codeOf("2", "eve"))
	if got := log.take(); got != "sign-in session.start oidc:ann ok\nsign-in session.start oidc:eve denied" {
		t.Errorf("got %q", got)
	}
	created := createToken(t, c, "root", `{"name":"deploy"}`)
	id := created.Token.ID
	post(c, "/cluster/nodes/2/drain", "{}", bearer(created.Secret)...)
	if last := log.records[len(log.records)-1]; last.User != "root" || last.Details["withTokenId"] != id {
		t.Errorf("a change with a token was recorded as %+v", last)
	}
	c.get(t, "/api/v1/audit/export?format=csv&withTokenId=other", bearer(created.Secret)...)
	if last := log.records[len(log.records)-1]; last.Details["format"] != "csv" || last.Details["withTokenId"] != id {
		t.Errorf("an export with a token was recorded as %+v", last)
	}
	post(c, "/tokens/"+created.Secret+"/revoke", "{}", basicAuth("root")...) // the whole token in place of its ID
	request(c, http.MethodGet, "/api/v1/topics", func(r *http.Request) { r.SetBasicAuth(created.Secret, "") })
	post(c, "/tokens/"+id+"/revoke", "{}", basicAuth("root")...)
	c.get(t, "/api/v1/topics", bearer(created.Secret)...)
	all, _ := json.Marshal(log.records)
	if secret := created.Secret[strings.LastIndex(created.Secret, "_")+1:]; strings.Contains(string(all), secret) ||
		strings.Contains(string(all), strings.ToLower(secret)) ||
		strings.Contains(strings.ToLower(string(all)), "hint") || strings.Contains(string(all), "hash") {
		t.Errorf("a secret is in %s", all)
	}
	got := log.take()
	for _, want := range []string{"token.create Token:" + id + " root ok", `name: "" -> "deploy"`,
		"token.revoke Token:" + id + " root ok", "sign-in session.start denied"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing from:\n%s", want, got)
		}
	}
}

func TestAuditNamesTheInterface(t *testing.T) {
	c, log := auditedConsole(t)
	root := signedIn(t, c, "root")
	for agent, want := range map[string]string{"Mozilla/5.0": audit.ViaConsole, api.CommandAgent: audit.ViaCLI, "curl/8": audit.ViaAPI} {
		log.take()
		request(c, http.MethodPost, apiPrefix+"/cluster/nodes/2/drain", root, func(r *http.Request) {
			r.Header.Set("User-Agent", agent)
			r.Header.Set("X-Forwarded-For", "10.1.2.3")
		})
		if r := log.records[0]; r.Via != want || r.Address != "192.0.2.1" || r.Details["forwardedFor"] != "10.1.2.3" {
			t.Errorf("%s: got %+v", agent, r)
		}
	}
}

func TestSearchAudit(t *testing.T) {
	log := &fakeAudit{}
	c := newConsole(t, func(o *sources.Options) { o.Audit = log })
	decode[audit.Result](t, c.get(t, "/api/v1/audit?from=2027-01-01T00:00:00Z&user=ann&kind=denial&text=+x+&limit=7&before=5-6"))
	want := audit.Query{From: 1798761600000, User: "ann", Kind: audit.KindDenial, Text: "x", Limit: 7,
		Before: audit.Cursor{At: 5, ID: 6}}
	if log.queries[0] != want {
		t.Errorf("got %+v, want %+v", log.queries[0], want)
	}
	for query, text := range map[string]string{"?kind=x": "one of change", "?before=x": "value of next", "?from=1h&to=2h": "before the end",
		"?to=0": "before the end", "/export?format=xlsx": "csv, jsonl"} {
		wantProblem(t, c.get(t, "/api/v1/audit"+query), http.StatusBadRequest, text)
	}
}

func TestExportAudit(t *testing.T) {
	first := audit.Result{Next: "5-2", Records: []audit.Record{{ID: 2, At: 5, User: "=cmd()", Reason: "a,\"b\"\nc",
		Changes: []audit.Change{{Name: "queues", Before: "4", After: "8"}}}}}
	export := func(format string, pages ...audit.Result) (body, truncated string) {
		w := newConsole(t, func(o *sources.Options) { o.Audit = &fakeAudit{pages: pages} }).get(t, "/api/v1/audit/export?format="+format)
		return strings.TrimPrefix(w.Body.String(), call.CsvStart), w.Result().Trailer.Get(api.TruncatedTrailer)
	}
	body, truncated := export("csv", first, audit.Result{Records: []audit.Record{{ID: 1, At: 4, User: "ann"}}})
	rows, err := csv.NewReader(strings.NewReader(body)).ReadAll()
	if err != nil || len(rows) != 3 || truncated != "" {
		t.Fatalf("got %q, %v, truncated %q", rows, err, truncated)
	}
	cell := func(row int, column string) string { return rows[row][slices.Index(rows[0], column)] }
	if cell(1, "user") != "'=cmd()" || cell(1, "reason") != "a,\"b\"\nc" || cell(1, "changes") != `queues: "4" -> "8"` ||
		cell(2, "user") != "ann" {
		t.Errorf("got %q", rows)
	}
	body, truncated = export("jsonl", first)
	if lines := strings.Split(strings.TrimSpace(body), "\n"); len(lines) != 2 || truncated == "" ||
		!strings.Contains(lines[0], `"user":"=cmd()"`) || !strings.HasPrefix(lines[1], `{"incomplete":"truncated after 1 records`) {
		t.Errorf("after a failure, got %s and the trailer %q", body, truncated)
	}
	if body, _ = export("csv", audit.Result{Gaps: []audit.Gap{{Code: audit.GapStale}}}); !strings.Contains(body, "incomplete: ") {
		t.Errorf("the gap is not reported in %q", body)
	}
}

func TestRequestsWithoutCredentialsAreNotChanges(t *testing.T) {
	c, log := auditedConsole(t)
	for want, change := range map[int]func(*http.Request){
		http.StatusMisdirectedRequest: func(r *http.Request) { r.Host = "unknown.example" },
		http.StatusRequestURITooLong:  func(r *http.Request) { r.URL.RawQuery = strings.Repeat("x", call.MaxQueryBytes+1) },
		http.StatusMethodNotAllowed:   func(r *http.Request) { r.URL.Path += "/more" },
	} {
		if w := postAs(c, change, "/topics/orders/send", "{}"); w.Code != want || len(log.records) > 0 {
			t.Errorf("got status %d, want %d, and the records %q", w.Code, want, log.take())
		}
	}
}

func TestPollingIsAggregated(t *testing.T) {
	c, log := auditedConsole(t)
	root := signedIn(t, c, "root")
	const rule = `{"rules":[{"rule":{"name":"big","type":"signal","signal":"backlog","threshold":"5"}}]}`
	for i, step := range []struct {
		path, body string // a step without a body is a GET
		frequent   bool
	}{
		{"/alerting", rule, false},
		{"/alerting", rule, true},
		{"/definitions/apply", `{"mode":"update","topics":[{"name":"orders","team":"shop"}]}`, false},
		{"/cluster/nodes/2/drain", "{}", false},
		{"/dead-letters/billing/export?format=csv", "", true},
	} {
		if log.take(); step.body == "" {
			request(c, http.MethodGet, apiPrefix+step.path, root)
		} else {
			postAs(c, root, step.path, step.body)
		}
		if r := log.records; len(r) != 1 || r[0].Outcome != audit.OK || r[0].Frequent != step.frequent {
			t.Errorf("step %d: got %+v, want one record with Frequent %v", i, r, step.frequent)
		}
	}
}
