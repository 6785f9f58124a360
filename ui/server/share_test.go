package server

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/sources"
)

type countedRates struct {
	trail.Reader
	calls atomic.Int32
}

func (r *countedRates) Rates(context.Context, int64, int64, int64, string, string) ([]trail.Rate, error) {
	r.calls.Add(1)
	time.Sleep(time.Second)
	return nil, nil
}

func TestViewersShareResponsesWithinTheirRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rates := &countedRates{}
		c := newConsole(t, func(o *sources.Options) {
			rates.Reader, o.ReadTrail = o.ReadTrail(trail.Everything), reading(rates)
			o.People = &fakeUsers{by: map[string]sources.User{teamUser.Name: teamUser, "viewer": {Name: "viewer"},
				"ann": {Name: "ann", Super: true}, "bob": {Name: "bob", Super: true}}}
		})
		recent := func(r *http.Request) { r.Header.Set("Cache-Control", "max-age=60") }
		view := func(want int32, user string, options ...func(*http.Request)) {
			t.Helper()
			options = append(options, signedIn(t, c, user))
			first, second := inBackground(c, "/api/v1/rates", options...), inBackground(c, "/api/v1/rates", options...)
			if a, b, got := first().Code, second().Code, rates.calls.Swap(0); a != http.StatusOK || b != a || got != want {
				t.Errorf("%s: got %d and %d after %d queries, want %d queries", user, a, b, got, want)
			}
		}
		view(1, "ann", recent)
		view(0, "bob", recent)
		view(1, "viewer", recent)
		view(1, teamUser.Name, recent)
		view(2, "ann")
		time.Sleep(call.MaxSharedAge)
		view(1, "ann", recent)
	})
}
