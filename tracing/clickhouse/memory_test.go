package clickhouse

import (
	"context"
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/recent/recenttest"
	"github.com/contrailmq/contrail/tracing/trail"
)

// openInMemory returns an empty store in memory that is always up to date.
func openInMemory(t testing.TB, bytes int) *Reader {
	t.Helper()
	s, err := OpenInMemory(Options{KeepFor: testKeepFor, IDHasher: func() *trail.IDHasher { return testHasher }},
		Memory{Bytes: bytes, Node: "n1", Flush: func(context.Context) error { return nil }})
	if err != nil {
		t.Fatal(err)
	}
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: time.Now().UnixMicro()} })
	return s.all()
}

// inEachStore runs a test on a server, and on a store in memory.
func inEachStore(t *testing.T, test func(*testing.T, *Reader)) {
	t.Run("on a server", func(t *testing.T) { test(t, openPooled(t)) })
	t.Run("in memory", func(t *testing.T) { test(t, openInMemory(t, 1<<30)) })
}

// smallBlocks is a sink that writes its rows in blocks of irregular sizes, as a shipper does between queries.
type smallBlocks struct {
	trail.Block
	t       *testing.T
	s       *Reader
	written int
}

func (b *smallBlocks) Message(m *trail.StoredMessage) {
	if b.Rows() > b.written%97 {
		b.write()
	}
	b.Block.Message(m)
}

func (b *smallBlocks) write() {
	if err := b.s.Write(b.t.Context(), "", b.Block); err != nil {
		b.t.Fatal(err)
	}
	b.written++
	b.Reset()
}

func writeMixedRows(t *testing.T, s *Reader, seed uint64) {
	blocks := &smallBlocks{Block: s.NewBlock(), t: t, s: s}
	mixedRows(seed, blocks)
	blocks.write()
}

// writeMixedReports adds reports about the messages of mixedRows, and holes.
func writeMixedReports(t *testing.T, s *Reader) {
	reports := NewAttemptBlock()
	for i := range mixedMessages {
		when := at + int64(i)*180*second/mixedMessages + 20_000
		for _, topic := range []string{"orders", "payments"} { // only one of them finds its message
			when++
			r := trail.AttemptRow{Spans: []uint64{1<<63 + uint64(i)}, Attempt: trail.Attempt{ID: mixedID(i), Topic: topic, Service: "shop", AtMicros: when,
				WithoutSpan: i%17 == 0, Clues: trail.Clues{Trace: [2]uint64{1, uint64(i)}, Span: uint64(2*i + len(topic)), RecordedMicros: when}}}
			if i%5 > 0 {
				r.Clues.Group = map[string]string{"orders": "billing", "payments": "ledger"}[topic]
			}
			for _, kind := range []int{i % 7, i % 11} {
				if kind < 3 {
					r.Error = trail.HandlerError{ID: fmt.Sprint("e", kind), Type: "Boom", Place: fmt.Sprint("Shop.java:", kind), AtMicros: when + int64(kind),
						Source: trail.ErrorThrown, Message: fmt.Sprint("no RATE ", kind, "\nCaused by: Timeout: secret")}
				}
				reports.Add(&r)
			}
		}
	}
	reports.Seal()
	hole := trail.Shipped{AtMicros: at, Node: "n1", Broker: "broker-a", Source: trail.SourceLog, FromMicros: at + 100*second, ToMicros: at + 101*second,
		NotRecorded: 3, To: 9, Topic: "orders"}
	hidden := hole
	hidden.Topic, hidden.FromMicros = "payments", hole.FromMicros+1
	err := s.WriteAttempts(t.Context(), "reports", reports)
	for i := int64(0); err == nil && i < 3; i++ {
		block := trail.Shipped{AtMicros: at + i, Node: "n1", Broker: "broker-a", Source: trail.SourceLog, From: i, To: i + 1,
			FromMicros: at + (i+9)*second, ToMicros: at + (i+10)*second}
		err = s.Record(t.Context(), fmt.Sprint("block-", i), []trail.Shipped{block})
	}
	if err == nil {
		err = s.Record(t.Context(), "holes", []trail.Shipped{hole, hidden})
	}
	if err != nil {
		t.Fatal(err)
	}
}

// otherQuestions returns the queries that everydayQuestions does not have.
func otherQuestions(ctx context.Context, s *Reader, from, to int64) map[string]func() (any, error) {
	ledger := trail.LedgerQuery{Topic: "orders", Group: "billing", FromMicros: from, ToMicros: to}
	var ids []string
	for i := 0; i < mixedMessages; i += 3 {
		ids = append(ids, mixedID(i))
	}
	period := trail.Query{FromMicros: from, ToMicros: to}
	search := func(q trail.Query) func() (any, error) {
		q.FromMicros, q.ToMicros, q.Limit = from, to, 300
		return func() (any, error) {
			m, err := s.Search(ctx, q)
			return []any{m.Messages, m.Histogram}, err
		}
	}
	findError := func(text string) func() (any, error) {
		return func() (any, error) {
			return result(s.Find(ctx, trail.FindQuery{Text: text, FromMicros: from, ToMicros: to, Limit: 30, Errors: true}))
		}
	}
	selected := func(sel trail.Selection, after *trail.Message) func() (any, error) {
		sel.Group, sel.Topics = "billing", []string{"orders"}
		return func() (any, error) { return result(s.Select(ctx, &sel, after)) }
	}
	scanSteps := func(q trail.StepScan) func() (any, error) {
		q.Steps, q.FromMicros, q.ToMicros = []trail.FlowStep{{Topic: "orders"}, {Topic: "payments", Tag: "paid"}}, from, to
		return func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Message) error) error { return s.ScanSteps(ctx, q, visit) }))
		}
	}
	reported := func(q trail.AttemptQuery) func() (any, error) {
		q.Group, q.FromMicros, q.ToMicros, q.Limit = "billing", from, to, 200
		return func() (any, error) { return result(s.Reported(ctx, q)) }
	}
	return map[string]func() (any, error){
		"search a group":       search(trail.Query{Group: "billing", Tag: "new"}),
		"search an error":      search(trail.Query{Error: "e1", Topic: "orders"}),
		"find an error":        findError("no rate 1"),
		"find a cause":         findError("timeout"),
		"select":               selected(trail.Selection{Query: period}, &trail.Message{AppendedMicros: at + 90*second}),
		"select IDs":           selected(trail.Selection{Query: period, IDs: ids}, nil),
		"select acks":          selected(trail.Selection{Query: period, Acknowledged: true}, nil),
		"select a client":      selected(trail.Selection{Query: period, Acknowledged: true, Consumers: []string{"c1"}}, nil),
		"steps":                scanSteps(trail.StepScan{Identify: true, Undelivered: true}),
		"steps with some keys": scanSteps(trail.StepScan{Among: []string{"key-20", "key-21", "key-22", "key-23", "key-24"}}),
		"steps by trace":       scanSteps(trail.StepScan{ByTrace: true}),
		"steps with IDs":       scanSteps(trail.StepScan{WithIDs: true}),
		"acknowledgers":        func() (any, error) { return result(s.Acknowledgers(ctx, "billing", []string{"orders"}, from, to)) },
		"count of failed":      func() (any, error) { return anyOrder(s.CountFailed(ctx, ledger, []int64{90 * second, 30 * second})) },
		"nearby repeats": func() (any, error) {
			q := trail.HistoryQuery{FromMicros: from, ToMicros: to, Nearby: true}
			return visited(func(visit func(*trail.Copies) error) error { return s.Repeats(ctx, q, visit) })
		},
		"fields": func() (any, error) {
			return anyOrder(s.CountByField(ctx, trail.Query{Key: "3", FromMicros: from, ToMicros: to}))
		},
		"ID shapes": func() (any, error) {
			all, err := s.IDShapes(ctx, ledger)
			shapes := map[string]bool{}
			for _, shape := range all {
				shapes[fmt.Sprint(shape)] = true
			}
			return shapes, err
		},
		"with IDs": func() (any, error) {
			return anyOrder(visited(func(visit func(*trail.Message) error) error {
				return s.WithIDs(ctx, ledger, []string{"20", "480"}, func(_, _ string, m *trail.Message) error { return visit(m) })
			}))
		},
		"handlings": func() (any, error) {
			l, err := s.Lifecycle(ctx, mixedID(701))
			if err != nil {
				return nil, err
			}
			return result(s.Handlings(ctx, l.Messages))
		},
		"coverage": func() (any, error) {
			past, err := s.Past(ctx, from, to)
			if err != nil {
				return nil, err
			}
			leaders, err := s.Leaders(ctx, "broker-a", from, to)
			return []any{s.Coverage(ctx, from, to), past, leaders}, err
		},
		"has reports":      func() (any, error) { return s.HasReports(ctx), nil },
		"reported":         reported(trail.AttemptQuery{Topics: []string{"orders"}, MayBeAcknowledged: true}),
		"reported dead":    reported(trail.AttemptQuery{Dead: true, Failed: true}),
		"reported alive":   reported(trail.AttemptQuery{NotDead: true, Error: "e2"}),
		"attempts":         func() (any, error) { return result(s.Attempts(ctx, ids)) },
		"parents of spans": func() (any, error) { return anyOrder(s.AttemptsWith(ctx, []uint64{1<<63 + 700, 1000}, from)) },
		"topics of IDs":    func() (any, error) { return result(s.TopicsOf(ctx, ids)) },
		"recent errors":    func() (any, error) { return result(s.RecentErrors(ctx, from, 60, 20)) },
		"error rate": func() (any, error) {
			return result(s.ErrorRate(ctx, trail.ErrorRateQuery{Topic: "orders", Service: "shop", Group: "billing", FromMicros: from,
				FineFromMicros: at + 100*second, Error: &trail.HandlerError{ID: "e1", Type: "Boom", Place: "Shop.java:1"}}))
		},
	}
}

func allQuestions(ctx context.Context, s *Reader) map[string]func() (any, error) {
	const from, to = at + 2_345_678, mixedEnd - 13_456_789
	all := everydayQuestions(ctx, s, from, to)
	maps.Copy(all, otherQuestions(ctx, s, from, to))
	return all
}

func TestAStoreInMemoryGivesTheSameAnswers(t *testing.T) {
	server, inMemory := openPooled(t), openInMemory(t, 1<<30)
	written := recenttest.New(server.WriterOf("broker-a"), 0, mixedEnd, mixedEnd)
	mixedRows(0, written)
	if err := written.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	server.Follow(inMemory.Progress)
	writeMixedRows(t, inMemory, 0)
	writeMixedReports(t, server)
	writeMixedReports(t, inMemory)
	for name, scope := range map[string]trail.Scope{
		"everything":  trail.Everything,
		"a team":      restricted([]string{"orders", "%RETRY%billing", "%DLQ%billing"}, "billing"),
		"with a mask": {HiddenKeys: []string{"orders"}, HidesErrors: func(topic string) bool { return topic == "orders" }},
	} {
		want := answers(t, allQuestions(trail.Pin(t.Context()), server.Read(scope)))
		compareAnswers(t, name, answers(t, allQuestions(trail.Pin(t.Context()), inMemory.Read(scope))), want)
		for question, lines := range want {
			isOneValue := slices.Contains([]string{"hottest key", "has reports"}, question)
			if name == "everything" && len(lines) < 3 && !isOneValue {
				t.Errorf("%s: the answer %v shows nothing", question, lines)
			}
		}
	}
}

// A new query must be added to the comparison, because it may use SQL that a store in memory cannot run.
func TestEveryQueryIsCompared(t *testing.T) {
	var source string
	for _, name := range []string{"held_test.go", "memory_test.go"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		source += string(text)
	}
	for method := range reflect.TypeFor[*Reader]().Methods() {
		_, ofStore := reflect.TypeFor[*Store]().MethodByName(method.Name)
		// A store in memory declines these, and test/reconciliation compares them with the records.
		isShortcut := slices.Contains([]string{"CountChains", "CountSendBacks", "CountRecords"}, method.Name)
		isQuery := !ofStore && !isShortcut && method.Type.NumIn() > 1
		if isQuery && !strings.Contains(source, "s."+method.Name+"(") && !strings.Contains(source, "s."+method.Name+",") {
			t.Errorf("no question calls Reader.%s", method.Name)
		}
	}
}

func TestRowsBeyondTheLimitAreAGap(t *testing.T) {
	s, early := openInMemory(t, 1<<20), trail.Pin(t.Context())
	write(t, s, "first", func(b trail.Sink) { b.Message(new(testMessage(0))) })
	first := trail.Query{ID: testMessage(0).ID, FromMicros: at, ToMicros: mixedEnd}
	if m, err := s.Search(early, first); err != nil || m.Answer != trail.Found || len(m.Coverage.Gaps) > 0 {
		t.Fatalf("before the limit: %+v: %v", m, err)
	}
	for seed := range uint64(2) {
		writeMixedRows(t, s, seed)
	}
	m, err := s.Search(trail.Pin(t.Context()), first)
	if err != nil || m.Answer != trail.NotRecorded || len(m.Coverage.Gaps) != 1 || m.Coverage.Gaps[0].Code != trail.GapFull {
		t.Fatalf("beyond the limit: %+v: %v", m, err)
	}
	// Every message after the gap is there, for both seeds.
	end := m.Coverage.Gaps[0].ToMicros + 1
	whole := openInMemory(t, 1<<30)
	for seed := range uint64(2) {
		writeMixedRows(t, whole, seed)
	}
	got, _ := s.CountStored(t.Context(), end, mixedEnd)
	want, _ := whole.CountStored(t.Context(), end, mixedEnd)
	if c := s.Coverage(t.Context(), end, mixedEnd); got["orders"] == 0 || !maps.Equal(got, want) || len(c.Gaps) > 0 {
		t.Errorf("after the gap: got %v with the gaps %+v, want %v", got, c.Gaps, want)
	}
	// A request that has reported no gap must keep its rows.
	trail.Refresh(early)
	if m, err := s.Search(early, first); err != nil || m.Answer != trail.Found {
		t.Errorf("in the earlier request: %+v: %v", m, err)
	}
	stopped, err := visited(func(visit func(*trail.Message) error) error {
		oldest := trail.StepScan{Steps: []trail.FlowStep{{Topic: testMessage(0).Topic}}, FromMicros: at, ToMicros: mixedEnd, Identify: true}
		return s.ScanSteps(early, oldest, visit)
	})
	if err != nil || len(stopped) != 1 || stopped[0].ID != first.ID {
		t.Errorf("the earlier request finds %d messages of the step: %v", len(stopped), err)
	}
}

func TestReportsFromBeforeARestartAreAGap(t *testing.T) {
	s := openInMemory(t, 1<<20)
	s.memory.RebuiltMicros = at + second
	for from, want := range map[int64]trail.Answer{at: trail.NotRecorded, at + second: trail.Nothing} {
		q := trail.Query{State: trail.StateSwallowed, FromMicros: from, ToMicros: mixedEnd}
		m, _ := s.Search(t.Context(), q)
		_, err := s.Select(t.Context(), &trail.Selection{Group: "billing", Topics: []string{"orders"}, Query: q}, nil)
		if m.Answer != want || (err == nil) != (want == trail.Nothing) {
			t.Errorf("from %d: a search finds %s and a selection fails with %v, want %s", from-at, m.Answer, err, want)
		}
	}
}

func TestUnwrittenRowsAreAGapInMemory(t *testing.T) {
	s, now := openInMemory(t, 1<<20), time.Now().UnixMicro()
	s.Follow(func() trail.Status { return trail.Status{ShippedToMicros: now - second, LagMicros: second} })
	c := s.Read(trail.Everything).Coverage(trail.Pin(t.Context()), now-60*second, now)
	if len(c.Gaps) != 1 || c.Gaps[0].Code != trail.GapBehind || c.Gaps[0].FromMicros != now-second {
		t.Errorf("got the gaps %+v, want one for the last second", c.Gaps)
	}
}
