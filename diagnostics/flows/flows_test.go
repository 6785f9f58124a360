package flows

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/diagnostics/reconcile"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/trailtest"
)

const (
	ms     = 1000
	second = 1000 * ms
	begin  = 1_800_000_000 * second
)

// A world is a trail with one queue for each topic. Its producers have no relation to any consumer, so only timing can tell.
type world struct {
	*rand.Rand
	messages []trail.Message
	copies   []trail.Message // retries and replays
	records  trail.Sample
	gaps     []trail.Gap
	now      int64
	keyless  bool // whether each key moves into the body
	waiting  bool // whether the queried messages are still unacknowledged
}

func newWorld() *world { return &world{Rand: rand.New(rand.NewPCG(3, 4)), now: begin + 600*second} }

// send stores a message at a time since begin, and lets some groups hold it for five seconds. A key of the form field=value is a
// business ID.
func (w *world) send(step string, at int64, keys string, groups ...string) {
	s, offset := trail.ParseFlowStep(step), int64(len(w.messages))
	w.messages = append(w.messages, trail.Message{ID: fmt.Sprint(offset), Topic: s.Topic, Tag: s.Tag, Keys: strings.Fields(keys), QueueOffset: offset,
		AppendedMicros: begin + at, ProducerClient: "sender of " + s.Topic})
	w.index(&w.messages[offset])
	for _, g := range groups {
		group, client, _ := strings.Cut(g, "@")
		w.records.Deliveries = append(w.records.Deliveries, trail.Delivery{Topic: s.Topic, Group: group, Client: client, From: offset, To: offset + 1,
			SentMicros: begin + at + 100, Subscription: "*"})
		w.records.Settlements = append(w.records.Settlements, trail.Settlement{Topic: s.Topic, Group: group, From: offset, To: offset + 1,
			Outcome: "acknowledged", AtMicros: begin + at + 5*second})
	}
}

// each calls f for n cases in the first 500 s.
func (w *world) each(n int, f func(i int, at int64, key string)) {
	for i := range n {
		f(i, int64(i)*500*second/int64(n), fmt.Sprintf("order-%x", w.Uint32()))
	}
}

func (w *world) about(micros int64) int64 { return micros/2 + w.Int64N(micros) }

func (w *world) Coverage(_ context.Context, from, to int64) trail.Coverage {
	return trail.Coverage{FromMicros: from, ToMicros: to, Gaps: w.gaps}
}

func (w *world) CountStored(context.Context, int64, int64) (map[string]uint64, error) {
	counts := map[string]uint64{}
	for _, m := range w.messages {
		counts[m.Topic]++
	}
	return counts, nil
}

func (w *world) IDHasher() *trail.IDHasher { return testHasher }

func (w *world) Rates(context.Context, int64, int64, int64, string, string) ([]trail.Rate, error) {
	panic("no world has that many messages")
}

func (w *world) SampleKeys(_ context.Context, from, to int64, oneIn map[string]uint64, visit func(*trail.Message) error) error {
	return w.between(from, to, slices.Collect(maps.Keys(oneIn)), func(m *trail.Message) error {
		isSampled := func(key string) bool { return oneIn[m.Topic] > 0 && trail.SampleHash(key)%oneIn[m.Topic] == 0 }
		if slices.ContainsFunc(m.Keys, isSampled) {
			return visit(m)
		}
		return nil
	})
}

func (w *world) Handlings(context.Context, []trail.Message) (trail.Sample, error) {
	return w.records, nil
}

func (w *world) Redeliveries(_ context.Context, from, to int64, _ []string, visit func(*trail.Message)) error {
	for _, m := range w.copies {
		if from <= m.AppendedMicros && m.AppendedMicros < to {
			visit(&m)
		}
	}
	return nil
}

func (w *world) ScanSteps(_ context.Context, q trail.StepScan, visit func(*trail.Message) error) error {
	return trailtest.ScanSteps(w.messages, q, visit)
}

func (w *world) judge(_ context.Context, _, _ string, _ Period, messages []reconcile.Stored) ([]reconcile.Outcome, error) {
	o := reconcile.Outcome{Row: reconcile.Once}
	if w.waiting {
		o.Row = reconcile.Pending
	}
	return slices.Repeat([]reconcile.Outcome{o}, len(messages)), nil
}

func (w *world) survey(t *testing.T) *Survey {
	s, err := Read(t.Context(), w, Query{FromMicros: begin, ToMicros: w.now, NowMicros: w.now})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// A busy topic makes the sample of every other topic sparse too.
func TestACounterIsRecognizedInASmallSample(t *testing.T) {
	const oneIn, samples = 16, 500
	x, number := &index{oneIn: oneIn}, 0
	for _, size := range []int{minKeys, 20, 50} {
		missed := 0
		for range samples {
			c := &candidate{from: trail.FlowStep{Topic: "a"}, to: trail.FlowStep{Topic: "b"}, earlier: map[*seen]*seen{}}
			for ; len(c.pairs) < size; number++ {
				if key := fmt.Sprint("key-", number); trail.KeyHash(key)%oneIn == 0 {
					p := pair{new(seen), new(seen), key}
					c.pairs, c.earlier[p.later] = append(c.pairs, p), p.earlier
				}
			}
			if !x.mayBeChance(c) {
				missed++
			}
		}
		if missed > samples/50 {
			t.Errorf("%d of %d samples of %d keys are not taken for a counter", missed, samples, size)
		}
	}
}

// The first consumer still holds the newest messages of each batch, but not the oldest, so it has not sent the batch.
func TestABatchIsSentByAHolderOfAllItsMessages(t *testing.T) {
	for _, c := range []struct {
		size int // of a batch; a message arrives every 500 ms, and is held for 5 s
		want string
	}{{14, "a>b:g b>c:"}, {4, "a>b:g a>c:g"}} {
		w := newWorld()
		var batch []string
		w.each(1000, func(_ int, at int64, key string) {
			w.send("a", at, key, "g")
			w.send("b", at+w.about(200*ms), key)
			batch = append(batch, key)
			if len(batch) == c.size {
				w.send("c", at+400*ms, strings.Join(batch, " "))
				batch = nil
			}
		})
		var got []string
		for _, l := range w.survey(t).Links {
			got = append(got, fmt.Sprint(l.From, ">", l.To, ":", l.Group))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("batches of %d: got %q, want %q", c.size, got, c.want)
		}
	}
}

func TestDiscovery(t *testing.T) {
	for _, c := range []struct {
		name  string
		build func(w *world, i int, at int64, key string)
		want  string // the links with their groups, or the obstacle of topic a
	}{
		{"a chain", func(w *world, _ int, at int64, key string) {
			b := at + w.about(20*ms)
			w.send("a", at, key, "g", "other")
			w.send("b", b, key, "h")
			w.send("c", b+w.about(20*ms), key)
		}, "a>b: b>c:h"},
		{"a parallel step that is always faster", func(w *world, _ int, at int64, key string) {
			w.send("a", at, key, "g", "h")
			w.send("b", at+w.about(2*ms), key, "reader")
			w.send("c", at+w.about(20*ms), key)
		}, "a>b: a>c:"},
		{"a faster step that only some keys take", func(w *world, i int, at int64, key string) {
			if w.send("a", at, key, "g"); i%2 == 0 {
				w.send("b", at+w.about(2*ms), key, "reader")
			}
			w.send("c", at+w.about(20*ms), key)
		}, "a>b:g a>c:g"},
		{"branches that join", func(w *world, i int, at int64, key string) {
			b := at + w.about(20*ms)
			w.send("a", at, key, "g")
			w.send([]string{"b", "c"}[i%2], b, key, "h")
			w.send("d", b+w.about(20*ms), key)
		}, "a>b:g|c a>c:g|b b>d:h c>d:h"},
		{"tags as steps, and a user who pays later", func(w *world, i int, at int64, key string) {
			if w.send("a/new", at, key, "g"); i%3 > 0 {
				w.send("a/paid", at+w.about(30*second), key)
			}
		}, "a/new>a/paid:"},
		{"a user who responds to a mail", func(w *world, i int, at int64, key string) {
			w.send("a", at, key, "g")
			if w.send("b", at+w.about(20*ms), key, "mailer"); i%3 > 0 {
				w.send("c", at+w.about(30*second), key)
			}
		}, "a>b:g b>c:"},
		{"tags that lead to the same topic", func(w *world, i int, at int64, key string) {
			w.send([]string{"a/east", "a/west"}[i%2], at, key, "g")
			w.send("b", at+w.about(20*ms), key)
		}, "a>b:g"},
		{"a customer's key beside the order's", func(w *world, _ int, at int64, key string) {
			customer := fmt.Sprint(" customer-", w.IntN(60))
			w.send("a", at, key+customer, "g")
			w.send("b", at+w.about(20*ms), key+customer)
			w.send("logins", w.Int64N(500*second), customer, "h")
		}, "a>b:g"},
		{"prefixes that take turns", func(w *world, i int, at int64, _ string) {
			key := []string{"EU-", "US-", "CN-"}[i%3] + fmt.Sprint(w.Int64(), " customer-", w.IntN(60))
			w.send("a", at, key, "g")
			w.send("b", at+w.about(20*ms), key)
		}, "a>b:g"},
		{"a rare branch", func(w *world, i int, at int64, key string) {
			w.send("a", at, key, "g")
			w.send(map[bool]string{false: "b", true: "c"}[i < 9], at+w.about(20*ms), key)
			w.messages[len(w.messages)-1].ProducerGroup = "decider"
		}, "a>b:g|c"},
		{"unrelated topics with reused keys", func(w *world, _ int, at int64, _ string) {
			w.send("a", at, fmt.Sprint("customer-", w.IntN(30)), "g")
			w.send("b", at+ms, fmt.Sprint("customer-", w.IntN(30)), "h")
		}, ReusedKeys},
		{"two counters", func(w *world, i int, at int64, _ string) {
			w.send("a", at/2, fmt.Sprint(i), "g")
			w.send("b", at+ms, fmt.Sprint(i))
		}, Counters},
		{"two counters at the same pace", func(w *world, i int, at int64, _ string) {
			w.send("a", at, fmt.Sprint("key-", i), "g")
			w.send("b", at+w.about(20*ms), fmt.Sprint("key-", i))
		}, Counters},
		{"a counter with trace IDs", func(w *world, i int, at int64, trace string) {
			w.send("a", at, fmt.Sprint("key-", i), "g")
			w.send("b", at+w.about(20*ms), fmt.Sprint("key-", i))
			w.messages[2*i].TraceIn, w.messages[2*i+1].TraceIn = trace, trace
		}, "a>b:g"},
		{"two counters within one long trace", func(w *world, i int, at int64, _ string) {
			w.send("a", at, fmt.Sprint("key-", i), "g")
			w.send("b", at+w.about(20*ms), fmt.Sprint("key-", i))
			w.messages[2*i].TraceIn, w.messages[2*i+1].TraceIn = "gateway", "gateway"
		}, Counters},
		{"a counter that its consumer passes on", func(w *world, i int, at int64, _ string) {
			w.send("a", at, fmt.Sprint("key-", i), "g@sender of b")
			w.send("b", at+w.about(20*ms), fmt.Sprint("key-", i))
		}, "a>b:g"},
		{"a counter that one of a client's two consumers passes on", func(w *world, i int, at int64, _ string) {
			w.send("a", at, fmt.Sprint("key-", i), "g@sender of b", "h@sender of b")
			w.send("b", at+w.about(20*ms), fmt.Sprint("key-", i))
		}, "a>b:"},
		{"a constant key", func(w *world, _ int, at int64, _ string) { w.send("a", at, "shop", "g"); w.send("b", at+ms, "shop") }, ConstantKey},
		{"no keys", func(w *world, _ int, at int64, _ string) { w.send("a", at, "", "g"); w.send("b", at+ms, "") }, NoKeys},
	} {
		for _, variant := range []struct {
			cases   int // more than perTopic are sampled
			keyless bool
		}{{300, false}, {6000, false}, {300, true}, {6000, true}} {
			w, cases := newWorld(), variant.cases
			w.keyless = variant.keyless
			w.each(cases, func(i int, at int64, key string) { c.build(w, i, at, key) })
			s := w.survey(t)
			var got []string
			for _, l := range s.Links {
				text := fmt.Sprint(l.From, ">", l.To, ":", l.Group)
				for _, step := range l.Alternatives {
					text += "|" + step.String()
				}
				got = append(got, text)
			}
			if len(got) == 0 {
				got = []string{s.Obstacle("a")}
			}
			// A sample of a few frequent keys cannot tell these obstacles apart.
			fewKeys := []string{ReusedKeys, ConstantKey, NoKeys}
			alike := cases > perTopic && slices.Contains(fewKeys, c.want) && slices.Contains(fewKeys, got[0])
			if c.name == "a rare branch" && cases > perTopic { // the sample may lack it
				continue
			}
			for _, l := range s.Links {
				if r := s.RowOf(l); r.Exact && r.From.String() == "a" && r.Keys != cases {
					t.Errorf("%s: %d of %d keys are followed", c.name, r.Keys, cases)
				}
			}
			if strings.Join(got, " ") != c.want && !alike {
				t.Errorf("%s, %+v: got %q, want %q", c.name, variant, got, c.want)
			}
		}
	}
}

func TestAGapOrTheEdgeIsNoStop(t *testing.T) {
	w := newWorld()
	w.now = begin + 500*second
	w.gaps = []trail.Gap{{Code: trail.GapLost, FromMicros: begin + 200*second, ToMicros: begin + 210*second}}
	w.each(500, func(i int, at int64, key string) {
		w.send("a", at, key, "g")
		if inGap := i >= 197 && i < 207; !inGap && i != 50 && i < 497 {
			w.send("b", at+3*second, key)
		}
	})
	r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]
	if !r.Exact || r.Keys != 500 || r.Reached != 486 || r.Missing != 1 || r.Unknown != 10 || r.Underway != 3 || r.Shift != nil {
		t.Errorf("got %+v", r)
	}
}

func TestAGapMayHideAFlow(t *testing.T) {
	w := newWorld()
	w.send("few", 0, "order-1")
	w.each(100, func(_ int, at int64, key string) { w.send("alone", at, key) })
	for topic, want := range map[string]string{"empty": NoMessages, "few": TooFew, "alone": Unrelated, "": noSharedKeys} {
		for gap, want := range map[trail.Gap]string{
			{Code: trail.GapFull, ToMicros: begin + second}:            Incomplete,
			{Code: trail.GapMigrating, Source: trail.SourceElsewhere}:  Incomplete,
			{Code: trail.GapLost, ToMicros: begin - second}:            want,
			{Code: trail.GapLeaderChange, Source: trail.SourceJournal}: want,
		} {
			w.gaps = []trail.Gap{gap}
			if got := w.survey(t).Obstacle(topic); got != want {
				t.Errorf("%q with the gap %s: got %s, want %s", topic, gap.Code, got, want)
			}
		}
	}
}

// The second key is never passed on, and looks like the first. A list or a replay would therefore have every message.
func TestKeysThatLookAlike(t *testing.T) {
	for _, cases := range []int{300, 6000} {
		w := newWorld()
		w.each(cases, func(_ int, at int64, _ string) {
			key := fmt.Sprint(w.Int64())
			w.send("a", at, fmt.Sprintf("%s %08x-%04x-4%03x", key, w.Uint32(), w.IntN(1<<16), w.IntN(1<<12)), "g")
			w.send("b", at+w.about(20*ms), key)
		})
		if r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]; !r.Reused || r.Exact && r.Reached != cases || r.Missing > 0 {
			t.Errorf("of %d cases, %d have arrived and %d are missing; reused: %v", cases, r.Reached, r.Missing, r.Reused)
		}
	}
}

func TestThePeriodsOfALargeRangeFollowItsMessages(t *testing.T) {
	const minute = 60 * second
	rates := []trail.Rate{{AtMicros: 10 * minute, Step: trail.StepStore, Count: 6e6}, {AtMicros: 11 * minute, Step: trail.StepAck, Count: 6e6}}
	got := windowsOf(Period{0, 60 * minute}, 0.1, rates, minute)
	for i, want := range []Period{{600, 601}, {619, 620}, {638, 639}, {657, 3600}} {
		if (got[i].FromMicros+ms)/second != want.FromMicros || (got[i].ToMicros+ms)/second != want.ToMicros {
			t.Errorf("got %v, want %v in seconds", got[i], want)
		}
	}
}

// The group acknowledges its backlog, and sends what follows, just after the sample was taken.
func TestAGroupThatCatchesUpLosesNothing(t *testing.T) {
	w := newWorld()
	var backlog []string
	w.each(500, func(i int, at int64, key string) {
		if w.send("a", at, key, "g"); i < 300 {
			w.send("b", at+w.about(20*ms), key)
		} else {
			backlog = append(backlog, key)
		}
	})
	judge := func(ctx context.Context, topic, group string, p Period, messages []reconcile.Stored) ([]reconcile.Outcome, error) {
		for _, key := range backlog {
			w.send("b", 600*second, key)
		}
		return w.judge(ctx, topic, group, p, messages)
	}
	if found, err := watch(t, new(Watcher), w, judge); err != nil || len(found) > 0 {
		t.Errorf("got %+v, %v", found, err)
	}
}

// watch returns a watcher's findings. It then replaces the watcher by the copy that another node would continue with.
func watch(t *testing.T, watcher *Watcher, w *world, judge Judge) ([]findings.Finding, error) {
	failure := watcher.Watch(t.Context(), w, judge, time.UnixMicro(w.now))
	text, err := json.Marshal(watcher)
	*watcher = Watcher{}
	err = errors.Join(failure, err, json.Unmarshal(text, watcher))
	return watcher.Findings(), err
}

func TestQuietStepsAreWatchedBesideBusierTopics(t *testing.T) {
	w, watcher := newWorld(), Watcher{}
	for topic := range 205 {
		w.each(150, func(_ int, at int64, key string) { w.send(fmt.Sprint("busy", topic), at, key) })
	}
	for step := range 25 {
		w.each(100, func(i int, at int64, key string) {
			if w.send(fmt.Sprint("a", step), at, key, fmt.Sprint("g", step)); i < 50 || i%2 == 0 {
				w.send(fmt.Sprint("b", step), at+w.about(20*ms), key)
			}
		})
	}
	complete := &findings.Report{Coverage: findings.Coverage{Complete: true}}
	if found, err := watch(t, &watcher, w, w.judge); len(found) != 25 || !watcher.Qualify(complete).Coverage.Complete {
		t.Errorf("%d of 25 broken steps were found: %v", len(found), err)
	}
	for topic := range maxTopics {
		w.send(fmt.Sprint("rare", topic), 0, "key")
	}
	if _, err := watch(t, &watcher, w, w.judge); err != nil || watcher.Qualify(complete).Coverage.Complete {
		t.Errorf("beyond the limit on topics, the report is complete: %v", err)
	}
}

func TestWatcher(t *testing.T) {
	t.Run("keys", func(t *testing.T) { testWatcher(t, false) })
	t.Run("business IDs", func(t *testing.T) { testWatcher(t, true) })
}

func testWatcher(t *testing.T, keyless bool) {
	for _, c := range []struct {
		name    string
		follows func(w *world, i int) bool
		waiting bool
		lost    string
	}{
		{"a bad consumer", func(_ *world, i int) bool { return i < 200 || i%2 == 0 }, false, "150"},
		{"one that was rolled back", func(_ *world, i int) bool { return i < 100 || i >= 160 || i%2 == 0 }, false, "30"},
		{"a slow consumer", func(_ *world, i int) bool { return i < 200 }, true, ""},
		{"a step that has always lost keys", func(w *world, _ int) bool { return w.IntN(10) > 0 }, false, ""},
		{"a share that drifts", func(w *world, i int) bool { return w.IntN(1000) < 850-i }, false, ""},
		{"a few stray keys", func(_ *world, i int) bool { return i < 495 }, false, ""},
	} {
		w, watcher := newWorld(), Watcher{}
		w.waiting, w.keyless = c.waiting, keyless
		var lost []string
		w.each(500, func(i int, at int64, key string) {
			if c.follows(w, i) {
				w.send("a", at, key, "g@v1")
				w.send("b", at+w.about(20*ms), key)
			} else {
				w.send("a", at, key, "g@v2")
				lost = append(lost, key)
			}
		})
		found, err := watch(t, &watcher, w, w.judge)
		if err != nil || len(found) != min(len(c.lost), 1) {
			t.Fatalf("%s: got %+v, %v", c.name, found, err)
		}
		if c.lost == "" {
			continue
		}
		if f := found[0]; f.Values["lost"] != c.lost || !slices.Equal(f.Consumers, []string{"v2"}) || f.Alert != findings.AlertIncident {
			t.Errorf("%s: got %+v", c.name, f)
		}
		for _, key := range lost {
			w.send("b", 590*second, key)
		}
		if found, err = watch(t, &watcher, w, w.judge); err != nil || len(found) > 0 {
			t.Errorf("%s: after the repair, got %+v, %v", c.name, found, err)
		}
	}
}
