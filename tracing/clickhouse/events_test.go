package clickhouse

import (
	"fmt"
	"slices"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// Earlier versions stored events as text only. A lifecycle must read the same from those rows as from rows with codes,
// whatever the text of the latter says.
func TestLifecycleReadsEventsWithAndWithoutCodes(t *testing.T) {
	const unread = "3 messages of queue 0, offsets 0 to 2, were deleted by retention before the group consumed them"
	for name, events := range map[string][]trail.Event{
		"text only": {
			testEvent(trail.KindRebalance, "", "billing", "c1", "a consumer left: it unregistered", 1),
			testEvent(trail.DeletedUnread, "orders", "audit", "", unread, 5000),
			testEvent(trail.AboutTopic, "orders", "", "", "topic deleted", 6000),
		},
		"codes": {
			testEvent(trail.KindRebalance, "", "billing", "c1", "reworded", 1, trail.DetailCode, trail.ConsumerLeft),
			testEvent(trail.DeletedUnread, "orders", "audit", "", "reworded", 5000, trail.DetailCode, trail.UnreadDeleted,
				"queue", "0", "firstOffset", "0", "lastOffset", "2"),
			testEvent(trail.AboutTopic, "orders", "", "", "reworded", 6000, trail.DetailCode, trail.TopicDeleted),
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := openPooled(t)
			writeLifecycles(t, s)
			write(t, s, "events", func(b trail.Sink) {
				for i := range events {
					b.Event(&events[i])
				}
				// Neither a posted change nor later topic events may pass for a deletion or use up the row limit.
				posted := testEvent(trail.KindDeploy, "orders", "", "", "topic deleted", 900)
				b.Event(&posted)
				for i := range int64(maxLifecycleEvents) {
					h := testEvent(trail.AboutTopic, "orders", "", "", "topic changed: queues: 8 (was 4)", 1000+i)
					b.Event(&h)
				}
			})
			l, err := s.Lifecycle(t.Context(), "ID000000")
			if err != nil {
				t.Fatal(err)
			}
			var codes []string
			for i := range l.Events {
				if code := l.Events[i].Code(); code != "" {
					codes = append(codes, code)
				}
			}
			want := []string{trail.ConsumerLeft, trail.UnreadDeleted, trail.TopicDeleted}
			if !slices.Equal(codes, want) {
				t.Errorf("codes = %q, want %q", codes, want)
			}
			m := &l.Messages[0]
			if got := l.UnreadMicros(m, "audit"); got != at+5000*aSecond {
				t.Errorf("UnreadMicros = %d, want %d", got, at+5000*aSecond)
			}
			if got := l.DeletedMicros(m); got != at+6000*aSecond {
				t.Errorf("DeletedMicros = %d, want %d", got, at+6000*aSecond)
			}
		})
	}
}

func TestChangesThatDifferOnlyInNumbersAreAlike(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		for i, n := range []string{"40", "1200", "1,200", "3,000,000"} {
			h := testEvent("retention", "", "", "", n+" segments deleted", 100*int64(i))
			b.Event(&h)
		}
	})
	all, err := s.Changes(t.Context(), trail.ChangesQuery{FromMicros: at, ToMicros: at + 1000*aSecond})
	if err != nil || len(all) != 4 || all[0].Times != 4 {
		t.Errorf("got %+v, %v; want 4 alike events", all, err)
	}
}

func TestRejectionsWithAndWithoutCodesAreMerged(t *testing.T) {
	s := openPooled(t)
	write(t, s, "t", func(b trail.Sink) {
		old := testEvent(trail.KindRefusal, "orders", "", "c", "no route", 1, "requestCode", "310")
		coded := testEvent(trail.KindRefusal, "orders", "", "c", "no route", 2, "requestCode", "310", trail.DetailCode,
			trail.RequestRejected)
		b.Event(&old)
		b.Event(&coded)
	})
	all, err := s.Refusals(t.Context(), at, at+10*aSecond, 9, "", "")
	if err != nil || len(all) != 1 {
		t.Fatalf("got %+v, %v; want one row", all, err)
	}
	got := fmt.Sprintf("%d %s %s", all[0].Count, all[0].Detail[trail.DetailCode], all[0].Detail["requestCode"])
	if want := "2 request-rejected 310"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
