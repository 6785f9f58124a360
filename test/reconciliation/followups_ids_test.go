package reconciliation

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/diagnostics/deadline"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

var testHasher, _ = trail.NewIDHasher([]byte("sixteen byte key"))

// testIndex indexes every topic by the default rule, if it has a hash key.
type testIndex struct{ hasher *trail.IDHasher }

func (x testIndex) Hasher() *trail.IDHasher { return x.hasher }

func (testIndex) RuleAt(string, int64) *businessid.Rule { return businessid.Auto }

// writeBodies derives and stores messages, as a node with some hash key does.
func writeBodies(t *testing.T, s *clickhouse.Reader, h *trail.IDHasher, micros int64, messages ...derivetest.Message) {
	r := derivetest.NewLog().Append(micros, nil, messages...)
	write(t, s, "bodies", func(b trail.Sink) {
		must(t, derive.New(derive.Options{Broker: "broker-a", IDs: testIndex{h}}).Record(&r, journal.EntryTimes{}, b))
	})
}

// writeKeylessFlow stores 60 orders, and bookings for two thirds of them. Some producers of each topic use the number as the key, and
// the others a random key or none.
func writeKeylessFlow(t *testing.T, s *clickhouse.Reader) (unbooked []string) {
	var orders, bookings []derivetest.Message
	for i := range 60 {
		number := fmt.Sprint("SN", 1000+i)
		orders = append(orders, derivetest.Message{ID: fmt.Sprint("O", i), Topic: "orders", Keys: []string{number, fmt.Sprint("event-", i)}[i%2],
			Body: fmt.Appendf(nil, `{"orderSn":%q,"userId":%d}`, number, i)})
		if i%3 == 0 {
			unbooked = append(unbooked, orders[i].ID)
			continue
		}
		// bizId has the number of an order that is not booked.
		bookings = append(bookings, derivetest.Message{ID: fmt.Sprint("B", i), Topic: "bookings", Keys: []string{number, ""}[i/2%2],
			Body: fmt.Appendf(nil, `{"order_no":%q,"bizId":"SN%d"}`, number, 1000+i/3*3)})
	}
	writeBodies(t, s, testHasher, at, orders...)
	writeBodies(t, s, testHasher, at+second, bookings...)
	slices.Sort(unbooked)
	return unbooked
}

// A list of stopped keys, its replay and an alert rule select the same messages.
func TestFollowUpsByBusinessID(t *testing.T) {
	s := openStore(t)
	want := writeKeylessFlow(t, s)
	f := followup.Expectation{In: []trail.FlowStep{{Topic: "bookings"}}, Fields: []string{trail.KeyField, "orderSn"}, NextFields: []string{"order_no"}}
	join := followup.Join{Step: trail.FlowStep{Topic: "orders"}, Expectation: f, FromMicros: at, ToMicros: at + second}
	if got := missingIn(t, s, join, lacksOne); !slices.Equal(got, want) {
		t.Errorf("the list has %v, want %v", got, want)
	}
	if got := missingIn(t, s, join, (*followup.Case).IsWhollyMissing); !slices.Equal(got, want) {
		t.Errorf("the replay has %v, want %v", got, want)
	}
	join.Fields = []string{"userId"}
	if err := join.RequireFollowed(t.Context(), s, at+10*second); !errors.Is(err, followup.ErrNeverFollowed) {
		t.Errorf("the replay by a wrong field has the error %v", err)
	}
	masked := s.Read(trail.Scope{HidesID: func(topic, _ string, _ bool) bool { return topic == "orders" }})
	join.Fields = f.Fields[1:]
	if got := missingIn(t, masked, join, lacksOne); len(got) > 0 {
		t.Errorf("hidden IDs are listed: %v", got)
	}

	f.NextFields = append(f.NextFields, trail.KeyField) // or the bookings with a key would seem to have lost the field
	r, got := missedIn(t, s, firstMinute, f)
	if total, missed := r.Sum(); r.Unknown != "" || total != 60 || missed != 20 || !slices.Equal(got, want) {
		t.Errorf("the rule counts %d of %d, %v, want %v (%s)", missed, total, got, want, r.Unknown)
	}
	writeBodies(t, s, nil, at+2*second, derivetest.Message{ID: "from an older node", Topic: "bookings", Body: []byte(`{"order_no":"SN1000"}`)})
	r, _ = missedIn(t, s, firstMinute, f)
	if total, missed := r.Sum(); r.Unknown != deadline.Unindexed || total != 40 || missed != 0 {
		t.Errorf("beside an unindexed booking, the rule counts %+v", r)
	}
}

func TestTheSampleOfBusinessIDs(t *testing.T) {
	s := openStore(t)
	writeKeylessFlow(t, s)
	got := map[string]bool{}
	q := trail.IDSample{FromMicros: at, ToMicros: at + second, OneIn: map[string]uint64{"orders": 4}, Keys: []string{"SN1002", "SN1004"}}
	err := s.SampleIDs(t.Context(), q, func(m *trail.Message) error { got[m.ID] = true; return nil })
	for i := range 60 {
		byNumber := i%2 == 1 && testHasher.Hash(fmt.Sprint("SN", 1000+i))%4 == 0
		byUser := i > 0 && testHasher.Hash(fmt.Sprint(i))%4 == 0
		if want := byNumber || byUser || i == 2 || i == 4; err != nil || got[fmt.Sprint("O", i)] != want {
			t.Fatalf("order %d is sampled: %v, want %v (%v)", i, !want, want, err)
		}
	}
}
