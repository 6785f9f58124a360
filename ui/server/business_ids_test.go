package server

import (
	"errors"
	"net/http"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// indexingTrail is a trail with an index of business IDs.
type indexingTrail struct {
	*fakeTrail
	hasher *trail.IDHasher
}

func (t indexingTrail) IDHasher() *trail.IDHasher { return t.hasher }

func TestTransactionsAreFilteredByKeyWhileTheTrailFails(t *testing.T) {
	hasher, _ := trail.NewIDHasher(trail.NewIDKey())
	c := newConsole(t, func(o *sources.Options) {
		withOperator(&fakeOperator{halves: []inspect.Transaction{{Group: "g", Topic: "orders", Keys: "k1", UniqKey: "A"}}})(o)
		o.ReadTrail = reading(indexingTrail{&fakeTrail{err: errors.New("the engine died")}, hasher})
	})
	w := c.get(t, "/api/v1/transactions?key=k2")
	if l := decode[inspect.TransactionList](t, w); w.Code != http.StatusOK || len(l.Halves) > 0 || !l.Incomplete {
		t.Errorf("got status %d and %+v, want an empty list that is marked as incomplete", w.Code, l)
	}
	wantProblem(t, c.get(t, "/api/v1/transactions?key=k2&field=orderSn"), http.StatusServiceUnavailable, "the engine died")
}
