package clickhouse

import (
	"bytes"
	"context"
	"net"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// slowDeliveries is a connection on which queries for deliveries time out.
type slowDeliveries struct{ net.Conn }

func (c slowDeliveries) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(".deliveries WHERE ")) {
		return 0, context.DeadlineExceeded
	}
	return c.Conn.Write(b)
}

func TestLookupThatTimesOutReturnsTheRest(t *testing.T) {
	o := pooledOptions(t)
	dial := o.Dial
	if dial == nil {
		t.Skip("needs the embedded engine")
	}
	o.Dial = func(ctx context.Context) (net.Conn, error) { c, err := dial(ctx); return slowDeliveries{c}, err }
	s := open(t, o)
	writeBusy(t, s, 0, 20)
	l, _ := s.Lifecycle(t.Context(), busyID(0))
	failed := slices.DeleteFunc(l.Coverage.Gaps, func(g trail.Gap) bool { return g.Code != trail.GapFailed })
	if l.Answer != trail.Found || len(l.Messages) != 1 || len(l.Settlements) != 1 || len(l.Deliveries) > 0 ||
		len(failed) != 1 || failed[0].Source != trail.SourceJournal {
		t.Errorf("got %+v", l)
	}
}
