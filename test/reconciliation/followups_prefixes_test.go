package reconciliation

import (
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

// writeChangedKeys stores 60 orders, of which a third reaches the payments as it is, and a third with another prefix.
func writeChangedKeys(t *testing.T, s *clickhouse.Reader) (unpaid []string) {
	write(t, s, "orders", func(sink trail.Sink) {
		for i := range int64(60) {
			m := trail.Message{ID: fmt.Sprint("O", i), Topic: "orders", Broker: "broker-a", QueueOffset: i, Position: 2*i + 1,
				Keys: []string{fmt.Sprint("it's-", 70+i)}, AppendedMicros: at + i}
			sink.Message(&trail.StoredMessage{Message: m})
			if i%3 == 0 {
				unpaid = append(unpaid, m.ID)
				continue
			}
			if i%3 == 1 {
				m.Keys = []string{fmt.Sprint("v2:支付", 70+i)}
			}
			m.ID, m.Topic, m.Position = fmt.Sprint("P", i), "payments", m.Position+1
			sink.Message(&trail.StoredMessage{Message: m})
		}
		sink.Settlement(&trail.StoredSettlement{Settlement: trail.Settlement{Broker: "broker-a", Topic: "orders", To: 60, Group: "billing",
			Outcome: "acknowledged", AtMicros: at + second}})
	})
	slices.Sort(unpaid)
	return unpaid
}

func TestFollowUpsWithAnotherPrefix(t *testing.T) {
	s := openStore(t)
	want := writeChangedKeys(t, s)
	f := followup.Expectation{In: []trail.FlowStep{{Topic: "payments"}}, KeyPrefix: "it's-", Changes: trail.PrefixChanges{{From: "it's-", To: "v2:支付"}}}
	join := followup.Join{Step: trail.FlowStep{Topic: "orders"}, Expectation: f, FromMicros: at, ToMicros: at + 100}
	listed, replayed := missingIn(t, s, join, lacksOne), missingIn(t, s, join, (*followup.Case).IsWhollyMissing)
	if !slices.Equal(listed, want) || !slices.Equal(replayed, want) {
		t.Errorf("the list has %v and the replay %v, want %v", listed, replayed, want)
	}
}

func TestTheStoreFindsTheFormsOfAKey(t *testing.T) {
	s := openStore(t)
	writeChangedKeys(t, s)
	var keys []string
	visit := func(m *trail.Message) error { keys = append(keys, m.Keys...); return nil }
	for value, want := range map[string]string{"X101": "v2:支付101", "X71": "v2:支付71", "5555支付104": "v2:支付104"} {
		keys = nil
		err := s.SampleIDs(t.Context(), trail.IDSample{FromMicros: at, ToMicros: at + 100, OneIn: map[string]uint64{"payments": 1}, FormsOf: []string{value}}, visit)
		if err != nil || !slices.Contains(keys, want) || trail.HasLongNumber(value) && len(keys) > 1 {
			t.Errorf("%s: got %q, want %q (%v)", value, keys, want, err)
		}
	}
	keys = nil
	err := s.SampleKeys(t.Context(), at, at+100, map[string]uint64{"payments": 2}, visit)
	for i := 71; i < 130; i += 3 {
		if key := fmt.Sprint("v2:支付", i); err != nil || slices.Contains(keys, key) != (trail.SampleHash(key)%2 == 0) {
			t.Errorf("%s is sampled: %v (%v)", key, slices.Contains(keys, key), err)
		}
	}
}
