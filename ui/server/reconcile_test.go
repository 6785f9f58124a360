package server

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// ledgerTrail has three messages, of which the group has consumed the first. Their keys look like spreadsheet formulas.
type ledgerTrail struct {
	gaps []trail.Gap
	*fakeTrail
	trail.Ledger
	err error // of Settlements
}

const ledgerStored = 1_700_000_000_000_000

func ledgerMessage(offset int64) *trail.Message {
	return &trail.Message{ID: fmt.Sprint("ID", offset), Broker: "broker-a", Topic: "orders", QueueOffset: offset,
		Keys: []string{fmt.Sprint("=k", offset)}, AppendedMicros: ledgerStored}
}

func (l *ledgerTrail) Basis(_ context.Context, q trail.LedgerQuery) (trail.Basis, error) {
	now := time.Now().UnixMicro()
	return trail.Basis{Coverage: trail.Coverage{FromMicros: q.FromMicros, ToMicros: now, Gaps: l.gaps}, ShippedToMicros: now}, nil
}

func (*ledgerTrail) Stored(context.Context, trail.LedgerQuery, int64) ([]trail.Tally, error) {
	return []trail.Tally{{QueueRef: trail.QueueRef{Broker: "broker-a"}, Range: trail.Range{To: 3}, Messages: 3, Whole: true,
		FirstMicros: ledgerStored, LastMicros: ledgerStored}}, nil
}

func (*ledgerTrail) Cells(_ context.Context, _ trail.LedgerQuery, _ []trail.Span, _ int64, visit func(*trail.Cell) error) error {
	return visit(&trail.Cell{Span: trail.Span{Broker: "broker-a", Range: trail.Range{To: 1}}, LastMicros: time.Now().UnixMicro()})
}

func (*ledgerTrail) CountCopies(context.Context, trail.LedgerQuery, int64) ([]trail.CopyCount, error) {
	return nil, nil
}

func (*ledgerTrail) Messages(_ context.Context, _ trail.LedgerQuery, _ []trail.Span, visit func(*trail.Message)) error {
	for offset := range int64(3) {
		visit(ledgerMessage(offset))
	}
	return nil
}

func (l *ledgerTrail) Identify(ctx context.Context, q trail.LedgerQuery, _ trail.Span, _ []int64,
	visit func(*trail.Message)) error {
	return l.Messages(ctx, q, nil, visit)
}

func (*ledgerTrail) Deliveries(_ context.Context, _ trail.LedgerQuery, _ []trail.Span,
	visit func(*trail.Delivery, trail.Range) error) error {
	return visit(&trail.Delivery{To: 1, SentMicros: ledgerStored}, trail.Range{To: 1})
}

func (l *ledgerTrail) Settlements(_ context.Context, _ trail.LedgerQuery, _ []trail.Span,
	visit func(*trail.Settlement, trail.Range) error) error {
	return errors.Join(visit(&trail.Settlement{To: 1, Outcome: "acknowledged", AtMicros: ledgerStored}, trail.Range{To: 1}), l.err)
}

func (*ledgerTrail) WithKeys(_ context.Context, _ trail.LedgerQuery, _ []string,
	visit func(string, *trail.Message) error) error {
	return visit("=k0", ledgerMessage(0))
}

const reconciled = "?topic=orders&group=billing"

func ledgerConsole(t *testing.T, users sources.People) (*console, *ledgerTrail) {
	ledger := &ledgerTrail{fakeTrail: &fakeTrail{}}
	return newConsole(t, func(o *sources.Options) {
		o.ReadTrail, o.People = reading(ledger), users
		o.StoredBetween = func(string, int64, int64) ([]inspect.QueueSpan, error) {
			return []inspect.QueueSpan{{Broker: "broker-a", To: 3, Max: 3}}, nil
		}
	}), ledger
}

func TestReconciliationPagesAndExports(t *testing.T) {
	c, ledger := ledgerConsole(t, nil)
	s := decode[api.Reconciliation](t, c.get(t, "/api/v1/reconciliation"+reconciled, api.LanguageHeader, "zh"))
	if s.Messages(reconcile.Once) != 1 || s.Messages(reconcile.Pending) != 2 || !strings.Contains(s.Text, "2 条尚待") ||
		s.Rows[0].Reasons[0].Text != "首次投递即被确认。" {
		t.Errorf("got %+v", s)
	}
	pending := "/api/v1/reconciliation/messages" + reconciled + "&row=Pending&limit=1"
	first := decode[api.ReconciledMessages](t, c.get(t, pending))
	last := decode[api.ReconciledMessages](t, c.get(t, pending+"&after="+url.QueryEscape(first.Next)))
	if first.Messages[0].ID != "ID1" || last.Messages[0].ID != "ID2" || last.Next != "" {
		t.Errorf("got %+v and %+v", first, last)
	}
	export := "/api/v1/reconciliation/export" + reconciled + "&row=once&format=csv"
	if body := c.get(t, export).Body.String(); !strings.HasSuffix(body,
		"queueOffset,businessId\r\n'=k0,once,first-attempt,1,false,,ID0,,2023-11-14T22:13:20.000Z,broker-a,0,0,\r\n") {
		t.Errorf("got %q", body)
	}
	ledger.err = errors.New("the engine died")
	wantProblem(t, c.get(t, "/api/v1/reconciliation"+reconciled), http.StatusServiceUnavailable, "the engine died")
	if w := c.get(t, export); w.Result().Trailer.Get(api.TruncatedTrailer) == "" ||
		!strings.Contains(w.Body.String(), "note: the export stopped early") {
		t.Errorf("a failed export looks complete: %q", w.Body)
	}
}

// startingTrail has no rows, because it has shipped nothing in the last five seconds.
type startingTrail struct{ *ledgerTrail }

func (l startingTrail) Basis(ctx context.Context, q trail.LedgerQuery) (trail.Basis, error) {
	b, err := l.ledgerTrail.Basis(ctx, q)
	b.ShippedToMicros -= (5 * time.Second).Microseconds()
	b.Coverage.Add(trail.Gap{Code: trail.GapBehind, FromMicros: b.ShippedToMicros})
	return b, err
}

func (startingTrail) Stored(context.Context, trail.LedgerQuery, int64) ([]trail.Tally, error) {
	return nil, nil
}

func (startingTrail) WithKeys(context.Context, trail.LedgerQuery, []string, func(string, *trail.Message) error) error {
	return nil
}

func TestReconciliationNamesMessagesThatTheTrailHasNotReached(t *testing.T) {
	for stored, fate := range map[int64]string{10: "unknown", 0: "not-sent"} {
		at := time.Now().Add(-time.Millisecond).UnixMilli()
		c := newConsole(t, func(o *sources.Options) {
			o.ReadTrail = reading(startingTrail{&ledgerTrail{fakeTrail: &fakeTrail{}}})
			o.StoredBetween = func(_ string, from, to int64) ([]inspect.QueueSpan, error) {
				span := inspect.QueueSpan{Broker: "broker-a", Max: stored}
				if from <= at && at < to {
					span.To = stored
				}
				return []inspect.QueueSpan{span}, nil
			}
		})
		s := decode[api.Reconciliation](t, c.get(t, "/api/v1/reconciliation"+reconciled))
		if complete := stored == 0; s.Stored != 0 || s.Newer != stored || s.Balanced != complete || (len(s.Gaps) == 0) != complete {
			t.Errorf("with %d messages in the log: got %+v", stored, s)
		}
		got := decode[api.KeyFates](t, post(c, "/reconciliation/keys"+reconciled, `{"keys":["k"]}`))
		if len(got.Fates) != 1 || got.Fates[0].Fate != fate {
			t.Errorf("with %d messages in the log: got %+v, want %s", stored, got.Fates, fate)
		}
	}
}

// slowTrail has all rows from before the request, but takes five seconds to respond.
type slowTrail struct{ startingTrail }

func (l slowTrail) Basis(ctx context.Context, q trail.LedgerQuery) (trail.Basis, error) {
	b, err := l.ledgerTrail.Basis(ctx, q)
	b.Coverage.ToMicros += (5 * time.Second).Microseconds()
	return b, err
}

func TestMessagesAfterTheRequestLeaveAReconciliationComplete(t *testing.T) {
	c := newConsole(t, func(o *sources.Options) {
		o.ReadTrail = reading(slowTrail{startingTrail{&ledgerTrail{fakeTrail: &fakeTrail{}}}})
		o.StoredBetween = func(_ string, _, to int64) ([]inspect.QueueSpan, error) {
			span := inspect.QueueSpan{Broker: "broker-a", Max: 10}
			if to > time.Now().UnixMilli() {
				span.To = span.Max
			}
			return []inspect.QueueSpan{span}, nil
		}
	})
	period := fmt.Sprintf("&from=1h&to=%d", time.Now().Add(time.Hour).UnixMicro())
	if s := decode[api.Reconciliation](t, c.get(t, "/api/v1/reconciliation"+reconciled+period)); s.Newer != 0 || !s.Balanced {
		t.Errorf("got %+v", s)
	}
}

func TestReconciliationRejects(t *testing.T) {
	c, _ := ledgerConsole(t, nil)
	c.broker.topics["chats"] = inspect.Topic{Name: "chats", Attributes: map[string]string{"message.type": "LITE"}}
	for path, want := range map[string]string{
		"?group=billing": "invalid topic", "?topic=chats&group=billing": "lite topics",
		"/messages" + reconciled + "&row=lost":                "one of once, repeated",
		"/messages" + reconciled + "&row=dead&reason=retried": "invalid reason",
		"/messages" + reconciled + "&after=7":                 "invalid after",
		"/export" + reconciled:                                "invalid format",
	} {
		wantProblem(t, c.get(t, "/api/v1/reconciliation"+path), http.StatusBadRequest, want)
	}
	wantProblem(t, c.get(t, "/api/v1/reconciliation?topic=orders&group=biling"), http.StatusNotFound, "no such consumer group")
	wantProblem(t, post(c, "/reconciliation/keys"+reconciled, `{"keys":[" "]}`), http.StatusBadRequest, "no keys")
	wantProblem(t, newConsole(t, nil).get(t, "/api/v1/reconciliation"+reconciled), http.StatusServiceUnavailable,
		"needs the trail")
}

// Both users are read-only, and ann may not read messages.
func TestReconciliationPermissions(t *testing.T) {
	c, _ := ledgerConsole(t, &fakeUsers{by: map[string]sources.User{"ann": {Name: "ann"}, "bob": {Name: "bob"}}})
	ann, bob := signedIn(t, c, "ann"), signedIn(t, c, "bob")
	keys := func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(`{"keys":["=k0","none"]}`)) }
	const base = "/api/v1/reconciliation"
	got := decode[api.KeyFates](t, request(c, http.MethodPost, base+"/keys"+reconciled, bob, keys))
	if len(got.Fates) != 2 || got.Fates[0].Fate != "once" || got.Fates[1].Fate != "not-sent" {
		t.Errorf("got %+v", got)
	}
	wantProblem(t, request(c, http.MethodPost, base+"/daily", bob), http.StatusForbidden, "read-only")
	if s := decode[api.Reconciliation](t, request(c, http.MethodGet, base+reconciled, ann)); s.Stored != 3 {
		t.Errorf("got %+v", s)
	}
	for path, method := range map[string]string{"/messages": http.MethodGet, "/export": http.MethodGet,
		"/keys": http.MethodPost, "/keys/export": http.MethodPost} {
		wantProblem(t, request(c, method, base+path+reconciled+"&format=csv", ann, keys), http.StatusForbidden, "may not read")
	}
}

func TestOtherBrokersLeaveFatesUnknown(t *testing.T) {
	const hour = int64(time.Hour / time.Microsecond)
	for _, x := range []struct {
		gap  trail.Gap
		want string
	}{
		{trail.Gap{Code: trail.GapMigrating}, "unknown unknown"},
		{trail.Gap{Code: trail.GapSplit, FromMicros: ledgerStored - hour, ToMicros: time.Now().UnixMicro()}, "unknown unknown"},
		{trail.Gap{Code: trail.GapBeforeMigration, ToMicros: time.Now().UnixMicro()}, "once unknown"},
		{trail.Gap{Code: trail.GapSplit, ToMicros: ledgerStored - 24*hour}, "once not-sent"},
	} {
		c, ledger := ledgerConsole(t, &fakeUsers{by: map[string]sources.User{"bob": {Name: "bob"}}})
		x.gap.Source = trail.SourceElsewhere
		ledger.gaps = []trail.Gap{x.gap}
		keys := func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(`{"keys":["=k0","none"]}`)) }
		got := decode[api.KeyFates](t, request(c, http.MethodPost, "/api/v1/reconciliation/keys"+reconciled, signedIn(t, c, "bob"), keys))
		if len(got.Fates) != 2 || fmt.Sprint(got.Fates[0].Fate, " ", got.Fates[1].Fate) != x.want {
			t.Errorf("with %+v: got %+v, want %s", x.gap, got.Fates, x.want)
		}
	}
}
