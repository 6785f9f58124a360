package flows

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

var testHasher, _ = trail.NewIDHasher([]byte("0123456789abcdef"))

// index turns the keys that are written as field=value into business IDs. The key "?" stands for a message that was not scanned.
func (w *world) index(m *trail.Message) {
	words := m.Keys
	m.Keys, m.IDs = nil, trail.IDSet{State: businessid.Complete}
	for _, word := range words {
		field, value, isID := strings.Cut(word, "=")
		switch {
		case word == "?":
			m.IDs.State = businessid.Unscanned
			continue
		case isID:
		case !w.keyless:
			m.Keys = append(m.Keys, word)
			continue
		case strings.HasPrefix(word, "customer-"):
			field, value = "customerId", word
		default:
			field, value = "orderSn", strings.TrimPrefix(word, "key-")
		}
		if !slices.Contains(words, value) || w.keyless {
			m.IDs.Fields, m.IDs.Hashes = append(m.IDs.Fields, field), append(m.IDs.Hashes, testHasher.Hash(value))
		}
	}
}

func (w *world) between(from, to int64, topics []string, visit func(*trail.Message) error) error {
	wanted := map[string]bool{}
	for _, topic := range topics {
		wanted[topic] = true
	}
	var visited trail.Message // reused, as by the store
	for i := range w.messages {
		if m := &w.messages[i]; from <= m.AppendedMicros && m.AppendedMicros < to && wanted[m.Topic] {
			visited = *m
			if err := visit(&visited); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w *world) SampleIDs(_ context.Context, q trail.IDSample, visit func(*trail.Message) error) error {
	var topics []string
	for topic := range q.OneIn {
		topics = append(topics, topic)
	}
	return w.between(q.FromMicros, q.ToMicros, topics, func(m *trail.Message) error {
		byKey := slices.ContainsFunc(m.Keys, func(key string) bool { _, ok := slices.BinarySearch(q.Keys, key); return ok })
		if byKey || q.All || len(q.FormsOf) > 0 || slices.ContainsFunc(m.IDs.Hashes, func(h int64) bool { return isSampled(h, q.OneIn[m.Topic]) }) {
			return visit(m)
		}
		return nil
	})
}

func (w *world) ScanKeys(_ context.Context, from, to int64, topics []string, visit func(*trail.Message)) error {
	return w.between(from, to, topics, func(m *trail.Message) error { visit(m); return nil })
}

func (w *world) StepShapes(_ context.Context, from, to int64, topics []string, visit func(*trail.StepShape)) error {
	return w.between(from, to, topics, func(m *trail.Message) error {
		if len(m.Keys) > 0 {
			m.Keys = []string{trail.KeyField}
		}
		visit(&trail.StepShape{Message: *m, Count: 1, FirstMicros: m.AppendedMicros})
		return nil
	})
}

func (w *world) uuid() string {
	return fmt.Sprintf("%08x-%04x-4%03x", w.Uint32(), w.IntN(1<<16), w.IntN(1<<12))
}

// Every application here is healthy, so no key may be missing.
func TestIdentities(t *testing.T) {
	const related = "g@sender of b"
	var batch []string
	for _, c := range []struct {
		name  string
		build func(w *world, i int, at, later int64, id string)
		want  string
	}{
		{"different names", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, "orderSn="+id, "g")
			w.send("b", later, "data.order_no="+id)
		}, "a[orderSn]>b[data.order_no]"},
		{"a key between two fields", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, "orderSn="+id, "g")
			w.send("b", later, id+" orderSn="+id, "h")
			w.send("c", later+w.about(20*ms), "(body)="+id)
		}, "a[orderSn]>b[(key)] b[(key)]>c[(body)]"},
		{"a keyless step after two with keys", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, id, "g")
			w.send("b", later, id, "h")
			w.send("c", later+w.about(20*ms), "orderSn="+id)
		}, "a[]>b[] b[(key)]>c[orderSn]"},
		{"random keys", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, w.uuid()+" orderSn="+id, "g")
			w.send("b", later, w.uuid()+" orderSn="+id)
		}, "a[orderSn]>b[orderSn]"},
		{"only some producers set the key", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, []string{id, "orderSn=" + id}[w.IntN(2)], "g")
			w.send("b", later, []string{id, "orderNo=" + id}[w.IntN(2)])
		}, "a[(key) orderSn]>b[(key) orderNo]"},
		{"batches", func(w *world, i int, at, later int64, id string) {
			w.send("a", at, "orderId="+id, "g")
			if batch = append(batch, "orderIds[]="+id); i%5 == 4 {
				w.send("b", later, strings.Join(batch, " "))
				batch = nil
			}
		}, "a[orderId]>b[orderIds[]]"},
		{"a young shop, in which every order has a new user", func(w *world, _ int, at, later int64, id string) {
			user := fmt.Sprint(" userId=", w.Int64())
			w.send("signups", at, user, "welcome@sender of a")
			w.send("a", at+second, "orderSn="+id+user+" shopId=7 eventId="+w.uuid(), "g")
			w.send("b", later+second, "orderSn="+id+user+" shopId=7 eventId="+w.uuid())
			w.send("logins", at+w.about(3*second), user)
		}, "a[orderSn]>b[orderSn]"},
		{"names that say nothing", func(w *world, _ int, at, later int64, id string) {
			coarse := fmt.Sprint(" aId=x", w.IntN(400))
			w.send("a", at, "zId="+id+coarse, "g")
			w.send("b", later, "zId="+id+coarse)
		}, "a[zId]>b[zId]"},
		{"an event ID that is passed on", func(w *world, _ int, at, later int64, id string) {
			event := w.uuid()
			w.send("a", at, "eventId="+event+" id="+id, "g")
			w.send("b", later, "causationId="+event+" id="+id)
		}, "a[id]>b[id]"},
		{"counters that collide", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprint("orderId=", 1000+i, " userId=", 1003+i), related)
			w.send("b", later, fmt.Sprint("orderId=", 1000+i, " paymentId=", 998+i, " userId=", 1003+i), "h")
			w.send("tickets", later+w.about(20*ms), fmt.Sprint("ticketId=", 1000+i))
			w.send("notes", later+w.about(20*ms), fmt.Sprint("id=", 1000+i))
		}, "a[orderId]>b[orderId]"},
		{"a user's ID is the case of a sign-up", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, "userId="+id, related)
			w.send("b", later, "uid="+id)
			w.send("logins", later+w.about(8*second), "userId="+id)
		}, "a[userId]>b[uid]"},
		{"an outbox that passes everything on in order", func(w *world, _ int, at, _ int64, id string) {
			w.send("a", at, "bizId="+id)
			w.send("b", at+8*second, "bizId="+id)
		}, "a[bizId]>b[bizId]"},
		{"a field that is renamed in every step", func(w *world, _ int, at, later int64, id string) {
			field := []string{"orderSn=", "orderNo="}[order(at > 400*second)]
			w.send("a", at, field+id, "g")
			w.send("b", later, field+id)
		}, "a[orderNo orderSn]>b[orderNo orderSn]"},
		{"a delimited body beside a property", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, "mailNo="+id, "g")
			w.send("b", later, "(body)[]="+id+" (body)[]="+w.uuid()+" property:waybillNo="+id, "h")
			w.send("c", later+w.about(20*ms), "billCode="+id)
		}, "a[mailNo]>b[property:waybillNo] b[property:waybillNo]>c[billCode]"},
		{"keys that suffice", func(w *world, _ int, at, later int64, id string) {
			trade := " tradeNo=" + w.uuid()
			w.send("a", at, id+trade, "g")
			w.send("b", later, id+trade)
		}, "a[]>b[]"},
		{"a user's ID as the key", func(w *world, _ int, at, later int64, id string) {
			user := fmt.Sprint("customer-", w.IntN(40))
			w.send("a", at, user+" orderSn="+id, "g")
			w.send("b", later, user+" orderSn="+id)
		}, "a[orderSn]>b[orderSn]"},
	} {
		for _, cases := range []int{300, 6000} {
			w := newWorld()
			w.each(cases, func(i int, at int64, id string) { c.build(w, i, at, at+w.about(20*ms), id) })
			s := w.survey(t)
			var got []string
			for _, l := range s.Links {
				got = append(got, fmt.Sprint(l.From, l.Fields, ">", l.To, l.NextFields))
				if r := s.RowOf(l); r.Missing > 0 || r.Reused || r.Exact && r.Reached != cases || r.Reached < cases/8 {
					t.Errorf("%s, %d cases: %d have reached %s and %d are missing; reused: %v", c.name, cases, r.Reached, l.To, r.Missing, r.Reused)
				}
			}
			if text := strings.ReplaceAll(strings.Join(got, " "), " [", "["); text != c.want {
				t.Errorf("%s, %d cases: got %q, want %q", c.name, cases, text, c.want)
			}
		}
	}
}

// No consumer is known, and the values are in order, as those of two counters would be.
func TestAnIrregularPaceShowsThatEqualValuesAreNoChance(t *testing.T) {
	for _, c := range []struct {
		from, to string
		first    int
	}{{"mailNo", "property:waybillNo", 7_351_000_000_000}, {"id", "merchantOrderId", 10_230}} {
		for _, cases := range []int{300, 6000} {
			for pace, want := range map[string]int{"irregular": 1, "regular": 0, "unrelated": 0} {
				w, gap := newWorld(), 400*second/int64(cases)
				at, otherAt := int64(0), 30*second+int64(0)
				for i := range cases {
					at, otherAt = at+gap, otherAt+w.about(gap)
					if pace != "regular" {
						at += w.about(gap) - gap
					}
					if pace != "unrelated" {
						otherAt = at + w.about(3*ms)
					}
					w.send("a", at, fmt.Sprint(c.from, "=", c.first+i))
					w.send("b", otherAt, fmt.Sprint(c.to, "=", c.first+i))
				}
				if s := w.survey(t); len(s.Links) != want {
					t.Errorf("%s, %d cases, %s: got %d links: %s", c.from, cases, pace, len(s.Links), s.Obstacle("a"))
				}
			}
		}
	}
}

func TestEarlierMessagesThatLoseTheFieldAreCounted(t *testing.T) {
	w := newWorld()
	w.each(500, func(i int, at int64, id string) {
		w.send("a", at, []string{"orderSn=" + id, "shopId=1"}[order(i >= 400)], "g")
		w.send("b", at+w.about(20*ms), "orderSn="+id)
	})
	if r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]; r.Keys != 400 || r.Unindexed.Earlier != 100 {
		t.Errorf("got %+v", r)
	}
}

// Replaying those orders would book them twice.
func TestAFewFollowUpsWithoutAKeyCount(t *testing.T) {
	w := newWorld()
	w.each(300, func(i int, at int64, key string) {
		if w.send("a", at, key, "g"); i%100 == 0 {
			key = "orderSn=" + key
		}
		w.send("b", at+w.about(20*ms), key)
	})
	if r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]; r.Reached != 300 || r.NextIDField != "(key),orderSn" {
		t.Errorf("got %+v", r)
	}
}

// After the 300th order, the later step has the number in a field that is not indexed. Another kind of message never had it.
func TestAFieldThatDisappearsMakesKeysUnknown(t *testing.T) {
	for renamed, want := range map[bool]int{true: 0, false: 1} {
		w := newWorld()
		w.each(500, func(i int, at int64, id string) {
			w.send("a", at, "orderSn="+id, "g")
			if i < 300 {
				w.send("b", at+w.about(20*ms), "orderSn="+id)
			} else if renamed {
				w.send("b", at+w.about(20*ms), "")
			}
			if i%7 == 0 {
				w.send("b", at+50*ms, "shopId=1")
			}
		})
		if found, err := watch(t, new(Watcher), w, w.judge); err != nil || len(found) != want {
			t.Errorf("renamed: %v: got %+v, %v", renamed, found, err)
		}
	}
}

// From the 200th order to the 300th, an older node records the later step.
func TestUnindexedMessagesMakeKeysUnknown(t *testing.T) {
	w := newWorld()
	w.each(500, func(i int, at int64, id string) {
		w.send("a", at, "orderSn="+id, "g")
		switch {
		case 200 <= i && i < 300:
			w.send("b", at+w.about(20*ms), "?")
		case i != 400:
			w.send("b", at+w.about(20*ms), "orderSn="+id)
		}
	})
	s := w.survey(t)
	r := s.RowOf(s.Links[0])
	if r.Reached != 399 || r.Unknown != 100 || r.Missing != 1 || r.Unindexed.Later != 100 || r.Worsened {
		t.Errorf("got %+v", r)
	}
	r.Localize(catalog.Locale{})
	if want := Section.Text(catalog.Locale{}, "unindexed-note", catalog.Values("keys", 100)); !strings.Contains(r.Text, want) {
		t.Errorf("the notes are %q, want %q", r.Text, want)
	}
	stops, _, err := s.Stopped(t.Context(), w.judge, &r, func(int64, int64) {})
	if got := Count(stops); err != nil || !slices.Equal(got, []Reason{{Reason: Unknown, Keys: 100}, {Reason: Consumed, Keys: 1}}) {
		t.Errorf("got %+v, %v", got, err)
	}
	if found, err := watch(t, new(Watcher), w, w.judge); err != nil || len(found) > 0 {
		t.Errorf("got %+v, %v", found, err)
	}
}
