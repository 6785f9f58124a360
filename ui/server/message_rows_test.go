package server

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

func TestPreviewsAreAuditedOncePerRequest(t *testing.T) {
	c, log := auditedConsole(t)
	c.broker.store(1000, 0, 0, []byte(strings.Repeat("界", 500)), "UNIQ_KEY", "ID1")
	c.broker.store(2000, 1, 0, []byte{0, 0xff, 1}, "UNIQ_KEY", "ID2")
	const request = `{"messages":[{"id":"ID1","position":1000},{"id":"ID2","position":2000},{"id":"other","position":1000}]}`
	for user, want := range map[string][2]string{
		"root": {"text 399, binary 0, missing 0", "read message.browse Topic:orders root ok"},
		"ann":  {"denied 0, denied 0, missing 0", "read message.browse ann denied"},
	} {
		as := signedIn(t, c, user)
		log.take()
		var got []string
		for _, p := range decode[api.BodyPreviews](t, postAs(c, as, "/message-previews", request)).Previews {
			got = append(got, fmt.Sprint(p.Kind, " ", len(p.Text)))
		}
		if got := [2]string{strings.Join(got, ", "), log.take()}; got != want {
			t.Errorf("%s: got %q, want %q", user, got, want)
		}
		postAs(c, as, "/message-outcomes", request)
		if got := log.take(); got != "" {
			t.Errorf("%s: the outcomes, which are polled, were recorded as %q", user, got)
		}
	}
}

func TestRowRequestsAreLimited(t *testing.T) {
	c := newConsole(t, func(*sources.Options) {})
	const one = `{"id":"ID1","position":1}`
	for _, path := range []string{"/message-previews", "/message-outcomes"} {
		for _, refs := range []string{"", strings.Repeat(one+",", trail.MaxLifecycles) + one, `{"id":""}`, `{"id":"a","position":-1}`} {
			if w := post(c, path, `{"messages":[`+refs+`]}`); w.Code != http.StatusBadRequest {
				t.Errorf("%s with %.40s: status %d", path, refs, w.Code)
			}
		}
	}
}

// reportingTrail has the failed attempts of billing, by message ID.
type reportingTrail struct {
	*fakeTrail
	failed map[string][]trail.Attempt
}

func (*reportingTrail) HasReports(context.Context) bool { return true }

func (*reportingTrail) Reported(context.Context, trail.AttemptQuery) ([]string, error) {
	return []string{"R1", "R2"}, nil
}

func (r *reportingTrail) Attempts(context.Context, []string) (map[string][]trail.Attempt, error) {
	return r.failed, nil
}

func failure(group, errorID string, at int64) trail.Attempt {
	return trail.Attempt{Topic: "orders", Groups: []string{group}, AtMicros: at, Errors: []trail.HandlerError{{ID: errorID, Type: errorID}}}
}

func TestEachCountOfDeadLettersMatchesItsFilter(t *testing.T) {
	o, reports := &fakeOperator{letters: lettersOf(100, "broker-a")}, &reportingTrail{&fakeTrail{}, map[string][]trail.Attempt{}}
	for i := range o.letters["broker-a"] {
		d := &o.letters["broker-a"][i]
		d.UniqKey, d.Topic, d.Tags = fmt.Sprint("D", i), "orders", []string{"paid", "refund"}[i%2]
		if i < 70 {
			reports.failed[d.UniqKey] = []trail.Attempt{failure("billing", fmt.Sprint("e", i%60), 1)}
		}
	}
	c := newConsole(t, func(p *sources.Options) { withOperator(o)(p); p.ReadTrail = reading(reports) })
	got := decode[api.LetterClusters](t, c.get(t, "/api/v1/dead-letters/billing/clusters"))
	if got.ErrorsFailed {
		t.Error("too many errors count as a failure, which the console retries")
	}
	listed := 0
	for _, x := range got.Clusters {
		if x.Filter == nil {
			if x.RareErrors != 10 || x.Letters != 10 {
				t.Errorf("no filter for %+v", x)
			}
			continue
		}
		query := ""
		for name, value := range x.Filter {
			query += "&" + name + "=" + value
		}
		list := decode[api.DeadLetters](t, c.get(t, "/api/v1/dead-letters/billing?limit=1000"+query))
		if listed += len(list.Letters); len(list.Letters) != x.Letters || len(x.Open["broker-a"]) != x.Letters {
			t.Errorf("%s lists %d dead letters, but the count is %d", query, len(list.Letters), x.Letters)
		}
	}
	if listed != 90 {
		t.Errorf("the filters select %d dead letters, want 90", listed)
	}
}

func TestRetriedErrorsCountMessages(t *testing.T) {
	swallowed := failure("billing", "e3", 9)
	swallowed.Acknowledged = true
	reports := &reportingTrail{&fakeTrail{}, map[string][]trail.Attempt{
		"R1": {failure("billing", "e1", 2), failure("billing", "e1", 5), failure("shipping", "e4", 6)},
		"R2": {failure("billing", "e1", 3), failure("billing", "e2", 4), swallowed}}}
	c := newConsole(t, func(p *sources.Options) { p.ReadTrail = reading(reports) })
	var got []string
	for _, e := range decode[api.RetriedErrors](t, c.get(t, "/api/v1/dead-letters/billing/retried")).Errors {
		got = append(got, fmt.Sprint(e.Error.Title, " ", e.Messages, e.FirstMicros, e.LastMicros))
	}
	if want := "e1 2 2 5, e2 1 4 4"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAcknowledgedErrorsCountEachLoggedError(t *testing.T) {
	duplicate := failure("billing", "duplicate", 1)
	duplicate.Acknowledged = true
	both := duplicate
	both.Errors = []trail.HandlerError{duplicate.Errors[0], {ID: "bug"}, {ID: "its call", Source: trail.ErrorOfCall}}
	reports := &reportingTrail{&fakeTrail{}, map[string][]trail.Attempt{"R1": {failure("billing", "retried", 0), duplicate}, "R2": {both}}}
	c := newConsole(t, func(p *sources.Options) { p.ReadTrail = reading(reports) })
	var got []string
	for _, e := range decode[api.RetriedErrors](t, c.get(t, "/api/v1/groups/billing/acknowledged-errors")).Errors {
		got = append(got, fmt.Sprint(e.Error.ID, " ", e.Messages))
	}
	if want := "duplicate 2, bug 1"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
