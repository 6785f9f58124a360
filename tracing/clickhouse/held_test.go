package clickhouse

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/recent/recenttest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The trail of mixedRows has mixedMessages sends in the three minutes from at.
const (
	mixedMessages = 1500
	mixedEnd      = at + 190*second
)

func mixedID(i int) string { return fmt.Sprintf("7F00000100002A9F4B1C0A1B%08X", i) }

// mixedRows adds rows of every kind. No two rows of a table have the same time, so every order is defined.
func mixedRows(seed uint64, to trail.Sink) {
	r, now, next := rand.New(rand.NewPCG(seed, 0)), at, map[string]int64{}
	tick := func() int64 { now += 1 + r.Int64N(2000); return now }
	pick := func(values ...string) string { return values[r.IntN(len(values))] }
	store := func(m trail.StoredMessage) trail.StoredMessage {
		queue := fmt.Sprint(m.Broker, m.Topic, m.QueueID)
		m.AppendedMicros, m.QueueOffset = tick(), 240+next[queue] // near the end of a bucket
		m.Position, m.ReceivedMicros, m.AckedMicros = now-at, now-r.Int64N(3000), now+r.Int64N(3000)
		m.BornMicros, m.OffsetID = now-5000, offsetID(m.StoreKey, m.Position)
		next[queue]++
		to.Message(&m)
		return m
	}
	deliver := func(m *trail.StoredMessage, group, client string, from, again int64) {
		d := someDelivery
		d.Broker, d.Topic, d.QueueID, d.From, d.To, d.AgainTo = m.Broker, m.Topic, m.QueueID, from, m.QueueOffset+1, again
		d.Group, d.Client, d.SentMicros, d.Messages, d.Filtered, d.Skipped = group, client, tick(), uint32(d.To-from), 0, nil
		d.RequestedMicros = now - 500 - r.Int64N(9000)
		if r.IntN(20) == 0 {
			d.Messages, d.Filtered, d.Skipped = d.Messages-1, 1, []int64{from}
		}
		to.Delivery(&d)
	}
	settle := func(m *trail.StoredMessage, group, client, outcome string, from int64) {
		c := someSettlement
		c.Broker, c.Topic, c.QueueID, c.From, c.To, c.AgainTo = m.Broker, m.Topic, m.QueueID, from, m.QueueOffset+1, from
		c.Group, c.Client, c.Outcome, c.AtMicros = group, client, outcome, tick()
		c.Position = now - at
		to.Settlement(&c)
	}
	step := func(st trail.Step) { st.AtMicros = tick(); to.Step(&trail.StoredStep{Step: st, RecordedMicros: now}) }
	event := func(kind, topic, group, text string, detail ...string) {
		e := testEvent(kind, topic, group, pick("", "10.0.0.7@1#2", "10.0.0.7@3#4"), text, 0, detail...)
		e.AtMicros = tick()
		to.Event(&e)
	}
	for i := range mixedMessages {
		now = max(now, at+int64(i)*180*second/mixedMessages)
		m := testMessage(i)
		m.ID, m.Topic, m.Broker, m.QueueID = mixedID(i), pick("orders", "orders", "payments"), pick("broker-a", "broker-b"), r.Int32N(2)
		m.Keys, m.Tag, m.OriginID, m.TraceIn = []string{fmt.Sprint("key-", i/3)}, pick("paid", "new"), "", pick("", fmt.Sprintf("%032x", i+1))
		if r.IntN(3) == 0 {
			m.Keys = append(m.Keys, "hot", strings.Repeat("long", 60))
		}
		m.IDs = trail.IDSet{State: businessid.Complete, Fingerprint: testHasher.Fingerprint(), Fields: []string{"shopId", "orderSn"},
			Hashes: []int64{testHasher.Hash(fmt.Sprint(i % 5)), testHasher.Hash(fmt.Sprint(i / 3))}}
		if i%40 == 3 {
			m.IDs.State = businessid.Limited
		}
		if i%50 == 7 {
			m.Topic, m.RealTopic, m.Timing, m.DueMicros = trail.WheelTopic, "orders", trail.TimingParked, farAway+int64(i)
			if m = store(m); i%100 == 7 {
				step(trail.Step{Name: trail.StepCancel, Source: "broker", Broker: m.Broker, Place: m.Position})
			}
			continue
		}
		m = store(m)
		group, client, offset := map[string]string{"orders": "billing", "payments": "ledger"}[m.Topic], pick("c1", "c2"), m.QueueOffset
		deliver(&m, group, client, offset, offset)
		step(trail.Step{ID: m.ID, Name: trail.StepProcess, Group: group, Client: client, DurationMicros: r.Int64N(90_000) - 1,
			Status: pick("Ok", "Ok", "Error"), Source: "client", Detail: fmt.Sprint(i)})
		switch r.IntN(30) {
		case 0, 1, 2:
			settle(&m, group, client, "sent-back", offset)
			retry := m
			retry.Topic, retry.OriginTopic, retry.QueueID, retry.ReconsumeTimes = pick(trail.RetryPrefix, trail.DeadPrefix)+group, m.Topic, 0, 1
			retry.OriginID = pick(m.OffsetID, m.OffsetID, m.OffsetID, "loose", "0B00000100002A9F0000000000000400")
			retry = store(retry)
			deliver(&retry, group, client, retry.QueueOffset, retry.QueueOffset)
		case 3:
			settle(&m, group, entry.ClonedFrom("secret", "admin"), pick("rewound", "reset"), offset+5)
			deliver(&m, group, client, offset-30, offset+1)
		case 4:
			store(m) // sent twice
			step(trail.Step{ID: "DROPPED" + m.ID, Name: trail.RepeatDropped, Topic: m.Topic, Source: "broker", Detail: m.Broker + " " + m.ID})
		case 5:
			event(trail.KindRefusal, m.Topic, "shop", fmt.Sprint("code 13: message ", i, " is too large"), "requestCode", "310", trail.DetailKeys,
				m.Keys[0]+[]string{" rejected", " rejected", " rejected-too", ""}[i%4])
		case 6:
			event(pick("rebalance", "connect", trail.AboutTopic, "group"), m.Topic, pick("", group), fmt.Sprint("it has ", i%3, " queues"))
		case 7:
			event(trail.DeletedUnread, m.Topic, group, "deleted", "queue", "0", "firstOffset", fmt.Sprint(offset-2), "lastOffset", fmt.Sprint(offset))
		case 8:
			continue // never acknowledged
		case 9:
			offset = -1
		}
		settle(&m, group, client, "acknowledged", offset)
	}
}

// visited returns the rows that a query passes to its callback.
func visited[T any](query func(visit func(*T) error) error) (all []T, _ error) {
	err := query(func(v *T) error { all = append(all, *v); return nil })
	return all, err
}

// anyOrder sorts a result whose order is not defined.
func anyOrder[T any](all []T, err error) (any, error) {
	slices.SortFunc(all, func(a, b T) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
	return all, err
}

func result[T any](v T, err error) (any, error) { return v, err }

// everydayQuestions returns the queries that must not have rows written.
func everydayQuestions(ctx context.Context, s *Reader, from, to int64) map[string]func() (any, error) {
	ledger := trail.LedgerQuery{Topic: "orders", Group: "billing", FromMicros: from, ToMicros: to}
	history := trail.HistoryQuery{FromMicros: from / trail.CellMicros * trail.CellMicros, ToMicros: roundUp(to, trail.CellMicros)}
	spans := []trail.Span{{Broker: "broker-a", Range: trail.Range{From: 250, To: 420}}, {Broker: "broker-a", QueueID: 1, Range: trail.Range{From: 400, To: 600}}}
	origins := &trail.Origins{Broker: "broker-a", Positions: trail.Range{To: 170 * second}}
	for minute := at / minuteMicros * 60; minute*second < mixedEnd; minute += 60 {
		origins.Minutes = append(origins.Minutes, minute)
	}
	matches := func(m trail.Matches, err error) (any, error) {
		return []any{m.Answer, m.Reason, m.Messages, m.Next, m.Histogram[:min(len(m.Histogram), 1000)]}, err
	}
	search := func(q trail.Query) func() (any, error) {
		q.FromMicros, q.ToMicros = cmp.Or(q.FromMicros, from), to
		return func() (any, error) { return matches(s.Search(ctx, q)) }
	}
	find := func(text string) func() (any, error) {
		return func() (any, error) {
			return result(s.Find(ctx, trail.FindQuery{Text: text, FromMicros: from, ToMicros: to, Limit: 30, Errors: true}))
		}
	}
	sample := func(q trail.SampleQuery) func() (any, error) {
		q.FromMicros, q.ToMicros = from, to
		return func() (any, error) {
			v, err := s.Sample(ctx, q)
			v.Looked.RowsRead, v.Looked.TookMicros = 0, 0
			_, _ = anyOrder(v.Messages, nil)
			_, _ = anyOrder(v.First, nil)
			return v, err
		}
	}
	flow := func(step int64) func() (any, error) {
		return func() (any, error) {
			return result(s.Flow(ctx, trail.FlowQuery{Topics: []string{"orders"}, Group: "billing", FromMicros: from, ToMicros: to, StepMicros: step}))
		}
	}
	work := func(step int64) func() (any, error) {
		return func() (any, error) {
			return result(s.GroupWork(ctx, trail.GroupQuery{Group: "billing", Topics: []string{"orders", "%RETRY%billing"}, FromMicros: from,
				ToMicros: to, StepMicros: step}))
		}
	}
	links := func(query func(context.Context, trail.LedgerQuery, *trail.Origins, func(*trail.Link) error) error, of *trail.Origins) func() (any, error) {
		return func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Link) error) error { return query(ctx, ledger, of, visit) }))
		}
	}
	return map[string]func() (any, error){
		"search":            search(trail.Query{Topic: "orders", Limit: 700}),
		"search two hours":  search(trail.Query{Topic: "orders", FromMicros: to - 7200*second}),
		"search a page":     search(trail.Query{Tag: "paid", Before: cursor{at + 150*second, 150 * second, "broker-a"}.String(), Limit: 400}),
		"search a key":      search(trail.Query{Key: "hot", Limit: 300}),
		"search all fields": search(trail.Query{Key: "3", Field: trail.AnyField, Limit: 300}),
		"search one field":  search(trail.Query{Key: "480", Field: "orderSn"}),
		"unindexed":         func() (any, error) { return result(s.Unindexed(ctx, "orders", from, to)) },
		"search an ID":      search(trail.Query{ID: strings.ToLower(mixedID(1400))}),
		"search a trace":    search(trail.Query{Trace: trail.DerivedTraceID(mixedID(1401)).String()}),
		"search a client":   search(trail.Query{Client: "10.0.0.7", State: trail.StateRetried, Topic: "orders"}),
		"search canceled":   search(trail.Query{State: trail.StateCancelled}),
		"search dead":       search(trail.Query{State: trail.StateDead}),
		"scheduled": func() (any, error) {
			m, err := s.Scheduled(ctx, trail.Query{Limit: 12})
			return m.Messages, err
		},
		"lifecycles": func() (all any, _ error) {
			var lives []trail.Lifecycle
			for first := 3; first < 12; first += 4 {
				var ids []string
				for i := first; i < mixedMessages; i += 62 {
					ids = append(ids, mixedID(i))
				}
				lives = append(lives, s.Lifecycles(ctx, ids)...)
			}
			for i := range lives {
				lives[i].ShippedTo, lives[i].Coverage = 0, trail.Coverage{}
			}
			return lives, nil
		},
		"originals of dropped sends": func() (any, error) {
			var ids []string
			for i := range mixedMessages {
				ids = append(ids, "DROPPED"+mixedID(i))
			}
			return result(s.OriginalIDs(ctx, ids))
		},
		"events":           func() (any, error) { return result(s.Events(ctx, from, to, 90, "connect")) },
		"topic events":     func() (any, error) { return result(s.TopicEvents(ctx, []string{"orders"}, from)) },
		"changes":          func() (any, error) { return result(s.Changes(ctx, trail.ChangesQuery{FromMicros: from, ToMicros: to})) },
		"rejections":       func() (any, error) { return result(s.Refusals(ctx, from, to, 10, "", "")) },
		"rates":            func() (any, error) { return result(s.Rates(ctx, from, to, 0, "", "")) },
		"rates of a group": func() (any, error) { return result(s.Rates(ctx, from, to, 0, "", "billing")) },
		"flow by minute":   flow(minuteMicros),
		"flow":             flow(10 * second),
		"traffic":          func() (any, error) { return result(s.Traffic(ctx, from, to)) },
		"group":            work(10 * second),
		"group by seconds": work(2 * second),
		"group in slices":  work(180 * second),
		"hottest key": func() (any, error) {
			_, share, err := s.HottestKey(ctx, trail.QueueRef{Broker: "broker-a", Topic: "orders"}, from, to)
			return share, err
		},
		"sample of IDs": func() (any, error) {
			q := trail.IDSample{FromMicros: from, ToMicros: to, OneIn: map[string]uint64{"orders": 16}, Keys: []string{"hot"}}
			return anyOrder(visited(func(visit func(*trail.Message) error) error { return s.SampleIDs(ctx, q, visit) }))
		},
		"sample of keys": func() (any, error) {
			oneIn := map[string]uint64{"orders": 4, "payments": 1}
			return anyOrder(visited(func(visit func(*trail.Message) error) error { return s.SampleKeys(ctx, from, to, oneIn, visit) }))
		},
		"rejected messages":        func() (any, error) { return result(s.RefusedMessages(ctx, "rejected", from, to, 1000)) },
		"newest rejected messages": func() (any, error) { return result(s.RefusedMessages(ctx, "rejected", from, to, 20)) },
		"all keys": func() (any, error) {
			counts := map[string]int{}
			err := s.ScanKeys(ctx, from, to, []string{"orders"}, func(m *trail.Message) {
				for _, key := range m.Keys {
					counts[m.Tag+" "+key]++
				}
			})
			return counts, err
		},
		"redeliveries": func() (any, error) {
			copies := map[string]int{}
			err := s.Redeliveries(ctx, from, to, []string{"orders"}, func(m *trail.Message) { copies[m.ID+" "+m.Owner()]++ })
			return copies, err
		},
		"shapes of IDs": func() (any, error) {
			sums := map[string][2]int64{}
			err := s.StepShapes(ctx, from, to, []string{"orders"}, func(x *trail.StepShape) {
				kind := fmt.Sprint(x.Topic, x.Tag, x.Keys, x.IDs)
				sums[kind] = [2]int64{sums[kind][0] + int64(x.Count), max(sums[kind][1], x.AppendedMicros)}
			})
			return sums, err
		},
		"taken": func() (any, error) {
			return result(s.TakenMeanwhile(ctx, trail.TakenQuery{Topic: "orders", Broker: "broker-a", Group: "billing", FromMicros: from, ToMicros: to}))
		},
		"subscriptions":     func() (any, error) { return result(s.Subscriptions(ctx, "orders", "billing", from, to)) },
		"sample":            sample(trail.SampleQuery{Group: "billing"}),
		"sample of times":   sample(trail.SampleQuery{Parts: 4}),
		"sample of retries": sample(trail.SampleQuery{Group: "billing", Copies: trail.StateRetried}),
		"basis": func() (any, error) {
			b, err := s.Basis(ctx, ledger)
			return []any{b.Events, b.Repeated}, err
		},
		"stored": func() (any, error) { return result(s.Stored(ctx, ledger, minuteMicros)) },
		"cells": func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Cell) error) error { return s.Cells(ctx, ledger, nil, 10*second, visit) }))
		},
		"copies":          func() (any, error) { return anyOrder(s.CountCopies(ctx, ledger, 20*second)) },
		"derived":         links(s.Derived, origins),
		"loose copies":    links(s.Derived, nil),
		"originals":       links(s.Originals, origins),
		"loose originals": links(s.Originals, nil),
		"tags":            func() (any, error) { return result(s.CountTags(ctx, ledger, "broker-a")) },
		"moves":           func() (any, error) { return result(s.Moves(ctx, ledger)) },
		"messages": func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Message) error) error {
				keep := func(m *trail.Message) { _ = visit(m) }
				return cmp.Or(s.Messages(ctx, ledger, spans, keep), s.Identify(ctx, ledger, spans[1], []int64{401, 440, 470}, keep))
			}))
		},
		"records": func() (any, error) {
			var all []string
			err := s.Deliveries(ctx, ledger, spans, func(d *trail.Delivery, r trail.Range) error { all = append(all, fmt.Sprint(*d, r)); return nil })
			return anyOrder(all, cmp.Or(err, s.Settlements(ctx, ledger, spans,
				func(c *trail.Settlement, r trail.Range) error { all = append(all, fmt.Sprint(*c, r)); return nil })))
		},
		"at offsets": func() (any, error) {
			return visited(func(visit func(*trail.Message) error) error { return s.AtOffsets(ctx, ledger, spans, true, visit) })
		},
		"with keys": func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Message) error) error {
				return s.WithKeys(ctx, ledger, []string{"hot", "key-20", "key-480"}, func(_ string, m *trail.Message) error { return visit(m) })
			}))
		},
		"period": func() (any, error) {
			var ordered, settlements []string
			rows, err := s.Period(ctx, history, trail.PeriodVisitor{
				Event:      func(e *trail.Event) { ordered = append(ordered, fmt.Sprint(*e)) },
				Tally:      func(t *trail.Tally) { ordered = append(ordered, fmt.Sprint(*t)) },
				Delivery:   func(d *trail.StoredDelivery) { ordered = append(ordered, fmt.Sprint(*d)) },
				Settlement: func(c *trail.Settlement) { settlements = append(settlements, fmt.Sprint(*c)) }})
			return []any{rows, ordered, slices.Sorted(slices.Values(settlements))}, err
		},
		"gather": func() (any, error) {
			var all []string
			var chosen []trail.Chosen
			for _, s := range spans {
				chosen = append(chosen, trail.Chosen{QueueRef: trail.QueueRef{Broker: s.Broker, Topic: "orders", QueueID: s.QueueID}, Group: "billing",
					Offsets: trail.Offsets{{From: s.From, To: s.From + 1}, {From: s.From + 20, To: s.To}}})
			}
			add := func(row any) error { all = append(all, fmt.Sprint(row)); return nil }
			err := s.Gather(ctx, from, to, chosen, trail.GatherVisitor{Message: func(m *trail.Message) error { return add(*m) },
				Delivery: func(d *trail.Delivery) error { return add(*d) }, Settlement: func(c *trail.Settlement) error { return add(*c) }})
			return anyOrder(all, err)
		},
		"count by topic": func() (any, error) { return result(s.CountStored(ctx, from, to)) },
		"failures": func() (any, error) {
			return visited(func(visit func(*trail.Copies) error) error { return s.Failures(ctx, history, 0, visit) })
		},
		"count of failures": func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Copies) error) error { return s.CountFailures(ctx, history, visit) }))
		},
		"find keys":        find("EY-1"),
		"find a rejection": find("REJECTED"),
		"find a number":    find("310"),
		"find a tag":       find("AI"),
		"repeats": func() (any, error) {
			return visited(func(visit func(*trail.Copies) error) error { return s.Repeats(ctx, history, visit) })
		},
	}
}

// answers returns the result of each question, as lines of JSON.
func answers(t *testing.T, questions map[string]func() (any, error)) map[string][]string {
	t.Helper()
	all := map[string][]string{}
	// The basis sets a reconciliation's focus, and the questions about a group replace it.
	late := func(name string) bool {
		return strings.HasPrefix(name, "group") || slices.Contains([]string{"flow", "changes", "rejections"}, name)
	}
	names := slices.Sorted(maps.Keys(questions))
	for _, name := range slices.Concat(slices.DeleteFunc(slices.Clone(names), late), []string{"group"}, names) {
		ask := questions[name]
		if ask == nil || all[name] != nil {
			continue
		}
		v, err := ask()
		text, _ := json.MarshalIndent(v, "", "")
		if err != nil || strings.Contains(string(text), `"failed"`) {
			t.Fatalf("%s: %v: %.2000s", name, err, text)
		}
		all[name] = strings.Split(string(text), "\n")
	}
	return all
}

func compareAnswers(t *testing.T, when string, got, want map[string][]string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(want)) {
		g, w := got[name], want[name]
		same := 0
		for same < min(len(g), len(w)) && g[same] == w[same] {
			same++
		}
		if len(g) != len(w) || same < len(w) {
			from := max(0, same-8)
			t.Errorf("%s, %s, line %d:\n got %v\nwant %v", name, when, same, g[from:min(len(g), same+8)], w[from:min(len(w), same+8)])
		}
	}
}

// A query must give the same answer whether its rows are in the store, in memory, or in both because they were written after its snapshot.
func TestRowsInMemoryGiveTheSameAnswers(t *testing.T) {
	testenv.Slow(t)
	team := restricted([]string{"orders", "%RETRY%billing", "%DLQ%billing"}, "billing")
	for seed, c := range []struct {
		name                      string
		scope                     trail.Scope
		inMemoryFrom, unwrittenAt int64
	}{
		{"a cut between cells", trail.Everything, at + 61*second, at + 130*second},
		{"a cut inside a cell", trail.Everything, at + 122*second, at + 122*second},
		{"a team", team, at + 92*second, at + 92*second},
		{"masked keys", trail.Scope{HiddenKeys: []string{"orders"}}, at + 30*second, at + 100*second},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := openPooled(t)
			shipper := recenttest.New(s.WriterOf("broker-a"), uint64(seed), c.inMemoryFrom, c.unwrittenAt)
			mixedRows(uint64(seed), shipper)
			if err := shipper.Start(t.Context()); err != nil {
				t.Fatal(err)
			}
			s.SetHolders(shipper)
			questions := func(r *Reader) map[string]func() (any, error) {
				return everydayQuestions(trail.Pin(t.Context()), r, at+2_345_678, mixedEnd-13_456_789)
			}
			ask := func(r *Reader) map[string][]string { return answers(t, questions(r)) }
			before := ask(s.Read(c.scope))
			s.o.Unfocused = true
			unfocused := ask(s.Read(c.scope))
			if n := shipper.Writes(); n > 0 {
				t.Errorf("the questions had rows written %d times", n)
			}
			if err := shipper.Write(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			stored := ask((&Reader{Store: s.Store, scope: c.scope, storedOnly: true}))
			compareAnswers(t, "without a focus", unfocused, stored)
			if seed < 2 {
				compareAnswers(t, "after the write", ask(s.Read(c.scope)), stored)
			}
			s.o.Unfocused = false // a period is then merged differently
			stored["period"] = answers(t, map[string]func() (any, error){"period": questions((&Reader{Store: s.Store, scope: c.scope, storedOnly: true}))["period"]})["period"]
			compareAnswers(t, "before the write", before, stored)
			for name, lines := range stored {
				if seed == 0 && len(lines) < 3 && name != "hottest key" {
					t.Errorf("%s: the answer %v shows nothing", name, lines)
				}
			}
		})
	}
}

func TestReloadReturnsTheStoredRows(t *testing.T) {
	s, written := openPooled(t), NewBlock()
	mixedRows(1, written)
	if err := s.WriterOf("broker-a").Write(t.Context(), "mixed", written); err != nil {
		t.Fatal(err)
	}
	rowsOf := func(b recent.Block, from int64) (all []string) {
		for _, table := range allHeldRows(t, recent.Reloaded(b, from, recent.Limits{Age: testKeepFor, Bytes: 1 << 30}).Snapshot(NewBlock(), time.Now()), from) {
			text, _ := json.Marshal(table)
			var rows []json.RawMessage
			if err := json.Unmarshal(text, &rows); err != nil {
				t.Fatal(err)
			}
			for _, row := range rows {
				all = append(all, string(row))
			}
		}
		return slices.Sorted(slices.Values(all))
	}
	for maxBytes, late := range map[int]bool{1 << 30: false, 700_000: true} {
		loaded, from, err := s.Reload(t.Context(), at+10*second, maxBytes)
		if got := rowsOf(loaded, from); err != nil || (from > at+10*second) != late || len(got) < 500 || !slices.Equal(got, rowsOf(written, from)) {
			t.Errorf("within %d bytes: the %d rows from %d on differ: %v", maxBytes, len(got), from, err)
		}
	}
}

// A query that only the server can evaluate has the rows written first, and still finds them through the index.
func TestServerSeesUnwrittenRows(t *testing.T) {
	s := openPooled(t)
	shipper := recenttest.New(s.WriterOf("broker-a"), 1, at+60*second, at+90*second)
	mixedRows(1, shipper)
	if err := shipper.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.SetHolders(shipper)
	q := trail.Query{Key: "hot", Group: "billing", FromMicros: at, ToMicros: mixedEnd, Limit: 1000}
	got, err := s.Read(trail.Everything).Search(trail.Pin(t.Context()), q)
	want, _ := s.Search(t.Context(), q)
	if err != nil || shipper.Writes() != 1 || len(got.Messages) != len(want.Messages) || got.Messages[0].AppendedMicros < at+170*second {
		t.Errorf("got %d messages after %d writes, want %d after one: %v", len(got.Messages), shipper.Writes(), len(want.Messages), err)
	}
}

// scriptedHolders returns its results in turn.
type scriptedHolders struct {
	rows    []*recent.Rows
	missing recent.Missing
}

func (h *scriptedHolders) Stored() (int64, bool) { return 0, false }

func (h *scriptedHolders) Write(context.Context, *recent.Rows) error { return nil }

func (h *scriptedHolders) Recent(context.Context) (next *recent.Rows, _ recent.Missing) {
	if len(h.rows) > 0 {
		next, h.rows = h.rows[0], h.rows[1:]
		return next, recent.Missing{}
	}
	return nil, h.missing
}

// A long job takes new snapshots. It must not lose the rows that it has already counted on, although their node has died.
func TestAResultKeepsItsNewestRows(t *testing.T) {
	s, block, now := openPooled(t), NewBlock(), time.Now()
	snapshot := func(shipper string, later int64) *recent.Rows {
		rows := recent.NewBuffer(at, recent.Limits{}).Snapshot(block, now)
		rows.Through, rows.Shippers = now.UnixMicro()+later, []recent.Shipper{{ID: shipper, Unwritten: block.Rows() > 0}}
		return rows
	}
	ofNextLeader := snapshot("b", 2)
	block.Message(new(testMessage(0)))
	first := snapshot("a", 0)
	block.Message(new(testMessage(4)))
	s.SetHolders(&scriptedHolders{rows: []*recent.Rows{first, snapshot("a", 1), ofNextLeader}})
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: time.Now().UnixMicro()} })
	ctx := trail.Pin(t.Context())
	for i, want := range []int64{1, 2, 2, 2} { // the last view has no snapshot
		got, err := s.Read(trail.Everything).Stored(ctx, trail.LedgerQuery{Topic: "orders", FromMicros: at, ToMicros: at + second}, 0)
		if err != nil || len(got) != 1 || got[0].Messages != want {
			t.Errorf("view %d: got %+v, want %d messages: %v", i, got, want, err)
		}
		trail.Refresh(ctx)
	}
}

func TestASilentNodeIsAGap(t *testing.T) {
	s, now := openPooled(t), time.Now().UnixMicro()
	s.SetHolders(&scriptedHolders{missing: recent.Missing{Silent: []string{"node-2"}}})
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: now - second} })
	c := s.Read(trail.Everything).Coverage(trail.Pin(t.Context()), now-60*second, now)
	if len(c.Gaps) != 1 || c.Gaps[0].Code != trail.GapBehind || c.Gaps[0].FromMicros != now-second || !strings.Contains(c.Gaps[0].Reason, "node-2") {
		t.Errorf("got the gaps %+v, want one for node-2", c.Gaps)
	}
	if c = s.Read(trail.Everything).Coverage(trail.Pin(t.Context()), now-60*second, now-30*second); len(c.Gaps) > 0 {
		t.Errorf("got the gaps %+v for an earlier range", c.Gaps)
	}
}

func TestABusyNodeMakesAnyLagAGap(t *testing.T) {
	s, now := openPooled(t), time.Now().UnixMicro()
	s.SetHolders(&scriptedHolders{missing: recent.Missing{Behind: true}})
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: now - second, LagMicros: second} })
	c := s.Read(trail.Everything).Coverage(trail.Pin(t.Context()), now-60*second, now)
	if len(c.Gaps) != 1 || c.Gaps[0].Code != trail.GapBehind || c.Gaps[0].FromMicros != now-second {
		t.Errorf("got the gaps %+v, want one for the last second", c.Gaps)
	}
}

func TestAFlushMakesUpForAMissingSnapshot(t *testing.T) {
	s := openPooled(t)
	s.SetHolders(&scriptedHolders{missing: recent.Missing{Behind: true}})
	ctx := trail.Pin(t.Context())
	began, _ := trail.Began(ctx)
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: began.UnixMicro()} })
	if c := s.Read(trail.Everything).Coverage(ctx, began.UnixMicro()-second, began.UnixMicro()+60*second); len(c.Gaps) > 0 {
		t.Errorf("got the gaps %+v, although the store has all rows from before the request", c.Gaps)
	}
}

func TestHashesMatchTheServer(t *testing.T) {
	s, rows := openPooled(t), 0
	err := s.snapshot().query(t.Context(), func(r driver.Rows) error {
		var n int64
		var text string
		var got [5]uint64
		err := r.Scan(&n, &text, &got[0], &got[1], &got[2], &got[3], &got[4])
		want := [5]uint64{uint64(expr.IntHash32(n)), expr.IntHash64(n), expr.CityHash64(text), uint64(hashOfName(text)), uint64(hashOfID(text))}
		if rows++; got != want {
			t.Errorf("the server hashes %d and %q to %v, and Go to %v", n, text, got, want)
		}
		return err
	}, "SELECT toInt64(number * number * number * 7919) - 3 AS n, substring(repeat(hex(MD5(toString(n))), 20), 1, number) AS text, toUInt64(intHash32(n)),"+
		" intHash64(n), cityHash64(text), "+nameHash("text")+", "+idHash("text")+" FROM numbers(600)")
	if err != nil || rows != 600 {
		t.Errorf("compared %d rows: %v", rows, err)
	}
}

func TestOriginPositionsMatchTheServer(t *testing.T) {
	s := openPooled(t)
	for id, want := range map[string]int64{"0B00000100002A9F0000000000000400": 0x400, "0b00000100002a9f00000000000004af": 0x4af,
		"0B00000100002A9FFFFFFFFFFFFFFFFF": -1, "0400": 0x400, "400": 0, "": 0, "loose": 0, "+400": 0, "订单-0400": 0,
		"0B00000100002A9F000000000000040G": 0, "0B00000100002A9F00000000000004\xff0": 0} {
		var got int64
		err := s.snapshot().query(t.Context(), scanning(&got), "SELECT "+originPosition.SQL+" FROM (SELECT materialize(unhex({id:String})) AS origin_id)",
			arg("id", fmt.Sprintf("%X", id)))
		if err != nil || got != want || positionIn(id) != want {
			t.Errorf("%q: the server finds %d and Go %d, want %d: %v", id, got, positionIn(id), want, err)
		}
	}
}
