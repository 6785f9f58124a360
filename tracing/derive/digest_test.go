package derive_test

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

type total struct{ messages, bytes, lastOffset int64 }

type totals struct {
	derivetest.Rows
	byKind  map[string]total
	tallies int
}

func (s *totals) Tally(m *trail.Message, messages, bytes int64) {
	kind := fmt.Sprintln(m.Topic, m.QueueID, m.Tag, m.ProducerClient, m.Timing, m.Owner(), m.OriginTopic)
	t := s.byKind[kind]
	s.byKind[kind] = total{t.messages + messages, t.bytes + bytes, max(t.lastOffset, m.QueueOffset)}
	s.tallies++
}

func digestOf(records ...entry.Record) *entry.Digest {
	d := new(entry.Digest)
	for _, r := range records {
		b, _ := entry.Decode(r.Data)
		d.AddEntry(r, &b)
		_ = b.Messages(func(_ int, v message.View, o entry.Origin) error {
			d.AddMessage(v, o, string(v.Topic()), message.Property(v.Properties(), message.PropTags))
			return nil
		})
	}
	return d
}

func digested(t rapid.TB, digest *entry.Digest) *totals {
	out := &totals{byKind: map[string]total{}}
	if err := derive.New(options).Digest(digest, out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestDigestMatchesLog(outer *testing.T) {
	other := shop
	other.Ref, other.ClientID = 8, "10.0.0.8@1"
	rapid.Check(outer, func(t *rapid.T) {
		l := derivetest.NewLog()
		records := []entry.Record{l.Append(1, []derivetest.Command{derivetest.Define(shop), derivetest.Define(other)})}
		for i := range rapid.IntRange(1, 8).Draw(t, "entries") {
			var messages []derivetest.Message
			for range rapid.IntRange(0, 12).Draw(t, "messages") {
				m := derivetest.Message{
					Topic:    rapid.SampledFrom([]string{"orders", "payments", "%RETRY%billing"}).Draw(t, "topic"),
					Queue:    rapid.Int32Range(0, 1).Draw(t, "queue"),
					Tag:      rapid.SampledFrom([]string{"", "Aa", "BB"}).Draw(t, "tag"), // the tags have the same hash
					Producer: rapid.SampledFrom([]uint32{0, 7, 7, 8}).Draw(t, "producer"),
					Body:     make([]byte, rapid.IntRange(0, 50).Draw(t, "size")),
				}
				if strings.HasPrefix(m.Topic, "%") {
					origin := rapid.SampledFrom([]string{"orders", "payments"}).Draw(t, "origin")
					m.Properties = []string{message.PropRetryTopic, origin}
				}
				messages = append(messages, m)
			}
			var commands []derivetest.Command
			if rapid.Bool().Draw(t, "commit") {
				commands = append(commands, derivetest.Commit(commit("billing", int64(i))))
			}
			records = append(records, l.Append(int64(i+2), commands, messages...))
		}
		rows, want := derived(outer, derive.New(options), records...), &totals{byKind: map[string]total{}}
		for i := range rows.Messages {
			want.Tally(&rows.Messages[i].Message, 1, int64(rows.Messages[i].BodyBytes))
		}
		got := digested(t, digestOf(records...))
		if !maps.Equal(got.byKind, want.byKind) || !reflect.DeepEqual(got.Settlements, rows.Settlements) {
			t.Fatalf("got %v and %v, want %v and %v", got.byKind, got.Settlements, want.byKind, rows.Settlements)
		}
	})
}

func TestDigestSizeIsIndependentOfRate(t *testing.T) {
	l := derivetest.NewLog()
	records := []entry.Record{l.Append(1, []derivetest.Command{derivetest.Define(shop)})}
	for range 1000 {
		records = append(records,
			l.Append(2, nil, derivetest.Message{Topic: "orders", Producer: 7, Body: []byte("ab")}))
	}
	got := digested(t, digestOf(records...))
	for _, sum := range got.byKind {
		if sum != (total{1000, 2000, 999}) {
			t.Errorf("total %+v", sum)
		}
	}
	if got.tallies != 1 {
		t.Errorf("%d tallies, want 1", got.tallies)
	}
}

func TestDigestOverflow(t *testing.T) {
	large := derivetest.NewLog().Append(1, nil, derivetest.Message{Topic: "orders", Keys: strings.Repeat("k", 30_000)})
	var records []entry.Record
	for range entry.MaxDigest/30_000 + 1 {
		records = append(records, large)
	}
	d := digestOf(records...)
	if n := digested(t, d).tallies; !d.Overflowed || n == len(records) {
		t.Errorf("overflowed: %v, with %d of %d messages", d.Overflowed, n, len(records))
	}
	d.Reset()
	if n := digested(t, d).tallies; d.Overflowed || n != 0 {
		t.Errorf("after Reset, overflowed: %v, with %d messages", d.Overflowed, n)
	}
}
