package clickhouse

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// writeKeylessFlow stores 60 orders, and bookings for two thirds of them. Some producers of each topic use the number as the key, and
// the others a random key or none.
func writeKeylessFlow(t *testing.T, s *Reader) (unbooked []string) {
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
func TestFollowUpsByBusinessID(t *testing.T) { inEachStore(t, testFollowUpsByBusinessID) }

func testFollowUpsByBusinessID(t *testing.T, s *Reader) {
	ctx := t.Context()
	want := writeKeylessFlow(t, s)
	f := trail.FollowUp{In: []trail.FlowStep{{Topic: "bookings"}}, Fields: []string{trail.KeyField, "orderSn"}, NextFields: []string{"order_no"}}
	unfollowed := func(r trail.Flows, f trail.FollowUp, parts uint64, wholly bool) (ids []string, err error) {
		q := trail.UnfollowedQuery{Step: trail.FlowStep{Topic: "orders"}, FollowUp: f, FromMicros: at, ToMicros: at + second, Parts: parts, Wholly: wholly}
		for ; q.Part < parts && err == nil; q.Part++ {
			err = r.Unfollowed(ctx, q, func(m *trail.Message) error {
				if ids = append(ids, m.ID); len(m.Keys)+len(m.IDs.Hashes) != 1 {
					t.Errorf("%s has the keys %q and the fields %q", m.ID, m.Keys, m.IDs.Fields)
				}
				return nil
			})
		}
		return slices.Sorted(slices.Values(ids)), err
	}
	if got, err := unfollowed(s, f, 3, false); err != nil || !slices.Equal(got, want) {
		t.Errorf("the list has %v, want %v: %v", got, want, err)
	}
	if got, err := unfollowed(s, f, 1, true); err != nil || !slices.Equal(got, want) {
		t.Errorf("the replay has %v, want %v: %v", got, want, err)
	}
	wrong := f
	wrong.Fields = []string{"userId"}
	if got, err := unfollowed(s, wrong, 1, true); !errors.Is(err, trail.ErrNeverFollowed) {
		t.Errorf("the replay by a wrong field has %v: %v", got, err)
	}
	masked := s.Read(trail.Scope{HidesID: func(topic, _ string, _ bool) bool { return topic == "orders" }})
	f.Fields = f.Fields[1:]
	if got, err := unfollowed(masked, f, 1, false); err != nil || len(got) > 0 {
		t.Errorf("hidden IDs are listed: %v, %v", got, err)
	}

	within := time.Minute.Microseconds()
	rule := trail.DeadlineQuery{Topic: "orders", FromMicros: at + within, ToMicros: at + 2*within, WithinMicros: within, Examples: 60,
		Fields: []string{trail.KeyField, "orderSn"}, OtherFields: f.NextFields}
	misses, err := s.Unmatched(ctx, rule, "bookings")
	var got []string
	for _, m := range misses.Examples {
		got = append(got, m.ID)
	}
	slices.Sort(got)
	if total, missed := misses.Sum(); err != nil || total != 60 || missed != 20 || !slices.Equal(got, want) {
		t.Errorf("the rule counts %d of %d, %v, want %v: %v", missed, total, got, want, err)
	}
	writeBodies(t, s, nil, at+2*second, derivetest.Message{ID: "from an older node", Topic: "bookings", Body: []byte(`{"order_no":"SN1000"}`)})
	misses, err = s.Unmatched(ctx, rule, "bookings")
	if total, missed := misses.Sum(); err != nil || total != 40 || missed != 0 || misses.Uncertain != 20 {
		t.Errorf("beside an unindexed booking, the rule counts %+v: %v", misses, err)
	}
}

func TestTheSampleOfBusinessIDs(t *testing.T) { inEachStore(t, testTheSampleOfBusinessIDs) }

func testTheSampleOfBusinessIDs(t *testing.T, s *Reader) {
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
