package flows

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

func withAndWithoutKeys(t *testing.T, test func(t *testing.T, w *world)) {
	for name, keyless := range map[string]bool{"keys": false, "business IDs": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			w.keyless = keyless
			test(t, w)
		})
	}
}

// list returns the reasons of the keys that have not gone from one step to another, and the advice for them.
func (w *world) list(t *testing.T, from, to string) (map[string]int, *History, Repair) {
	s := w.survey(t)
	r := s.RowOf(s.LinkBetween(trail.ParseFlowStep(from), trail.ParseFlowStep(to)))
	h, err := s.History(t.Context(), &r)
	if err != nil {
		t.Fatal(err)
	}
	stops, _, err := s.Stopped(t.Context(), w.judge, &r, func(int64, int64) {})
	if err != nil {
		t.Fatal(err)
	}
	reasons := map[string]int{}
	for _, reason := range Count(stops) {
		reasons[reason.Reason] = reason.Keys
	}
	return reasons, h, h.Repair(stops)
}

// findings returns the code, the later step, the number of keys and the advice of each finding.
func (w *world) findings(t *testing.T) string {
	found, err := watch(t, new(Watcher), w, w.judge)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, f := range found {
		all = append(all, fmt.Sprint(f.Code, " ", f.Values["next"], " ", f.Values["lost"], " ", f.Next.Code))
	}
	return strings.Join(all, "; ")
}

// redeliver retries or replays the last message to the group g.
func (w *world) redeliver(at int64) {
	w.copies = append(w.copies, trail.Message{ID: w.messages[len(w.messages)-1].ID, Topic: trail.RetryPrefix + "g", AppendedMicros: begin + at})
}

// A pool handles one key after another, and sends to step b. It loses none, but those that it has not got to by now are absent.
type pool struct {
	*world
	busyUntil int64
}

func (p *pool) work(at, takes int64, key string) {
	if p.busyUntil = max(p.busyUntil, at) + takes; begin+p.busyUntil < p.now {
		p.send("b", p.busyUntil, key)
	}
}

func TestKeysBehindLateOnesAreUnderway(t *testing.T) {
	for name, c := range map[string]struct {
		takes     int64
		instances int // of which only the first is slow
	}{"a pool": {3 * second, 1}, "one of three instances": {9 * second, 3}, "one key a minute": {55 * second, 1}} {
		t.Run(name, func(t *testing.T) {
			withAndWithoutKeys(t, func(t *testing.T, w *world) {
				slow := &pool{world: w}
				w.each(500, func(i int, at int64, key string) {
					if w.send("a", at, key, "g@sender of b"); i >= 300 && i%c.instances == 0 {
						slow.work(at, c.takes, key)
					} else {
						w.send("b", at+w.about(20*ms), key)
					}
				})
				reasons, _, repair := w.list(t, "a", "b")
				if len(reasons) != 1 || reasons[Underway] < 30 || repair.Keys > 0 || w.findings(t) != "" {
					t.Errorf("got %v, %+v and the findings %q", reasons, repair, w.findings(t))
				}
				if r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]; r.Missing > 0 || r.Late != reasons[Underway] || r.Share != 1 {
					t.Errorf("got %+v", r)
				}
			})
		})
	}
}

func TestALossIsNotHiddenByLateKeys(t *testing.T) {
	for name, other := range map[string]func(w *world, slow *pool, i int, at int64, key string) bool{
		"a pool that falls behind later": func(_ *world, slow *pool, i int, at int64, key string) bool {
			if i >= 400 {
				slow.work(at, 4*second, key)
			}
			return i >= 400
		},
		"a straggler": func(w *world, _ *pool, i int, _ int64, key string) bool {
			if i == 100 {
				w.send("b", 595*second, key)
			}
			return i == 100
		},
		"keys that a replay has repaired": func(w *world, _ *pool, i int, _ int64, key string) bool {
			isReplayed := i >= 100 && i < 150
			if isReplayed {
				w.redeliver(590 * second)
				w.send("b", 590*second+int64(i)*ms, key)
			}
			return isReplayed
		},
	} {
		t.Run(name, func(t *testing.T) {
			withAndWithoutKeys(t, func(t *testing.T, w *world) {
				slow := &pool{world: w}
				w.each(500, func(i int, at int64, key string) {
					w.send("a", at, key, "g@sender of b")
					if isLost := i >= 200 && i < 300 && i%2 == 0; !isLost && !other(w, slow, i, at, key) {
						w.send("b", at+w.about(20*ms), key)
					}
				})
				reasons, _, repair := w.list(t, "a", "b")
				if reasons[Consumed] != 50 || repair.Keys != 50 || repair.Held > 0 || w.findings(t) != "step-stopped b 50 step-repair" {
					t.Errorf("got %v, %+v and the findings %q", reasons, repair, w.findings(t))
				}
			})
		})
	}
}

// Most keys that have arrived were very slow, but the step no longer is.
func TestPastDelaysDoNotHideALoss(t *testing.T) {
	for _, cause := range []string{"a replay", "a backlog"} {
		w := newWorld()
		w.now = begin + 3600*second
		for i := range 1200 {
			at, key := int64(i)*3*second, fmt.Sprintf("order-%x", w.Uint32())
			w.send("a", at, key, "g@sender of b")
			switch isSlow := i >= 100 && i < 800; {
			case isSlow && cause == "a replay":
				w.redeliver(3580 * second)
				w.send("b", 3580*second+int64(i)*ms, key)
			case isSlow:
				w.send("b", 2400*second+int64(i)*ms, key)
			case i < 900 || i >= 1100 || i%2 == 0:
				w.send("b", at+w.about(20*ms), key)
			}
		}
		if got := w.findings(t); !strings.HasPrefix(got, "step-stopped b 100 ") {
			t.Errorf("after %s, got %q", cause, got)
		}
	}
}

func TestAPeriodicBatchIsNotLate(t *testing.T) {
	w := newWorld()
	w.now = begin + 3500*second
	for i := range 3500 {
		at, key := int64(i)*second, fmt.Sprintf("order-%x", w.Uint32())
		if w.send("a", at, key, "g@sender of b"); i < 3000 {
			w.send("b", int64(i/600+1)*600*second+int64(i)*ms, key)
		}
	}
	if reasons, _, _ := w.list(t, "a", "b"); reasons[Underway] != 500 || w.findings(t) != "" {
		t.Errorf("got %v and the findings %q", reasons, w.findings(t))
	}
}

func TestAKeyThatWasJustRetriedIsUnderway(t *testing.T) {
	w := newWorld()
	w.each(100, func(i int, at int64, key string) {
		if w.send("a", at, key, "g@sender of b"); i == 50 {
			w.redeliver(598 * second)
		} else {
			w.send("b", at+w.about(20*ms), key)
		}
	})
	if reasons, _, _ := w.list(t, "a", "b"); len(reasons) != 1 || reasons[Underway] != 1 {
		t.Errorf("got %v", reasons)
	}
}

func TestKeysThatNothingHasOvertakenMayBeHeld(t *testing.T) {
	for _, c := range []struct {
		name     string
		senderOf func(i int) int // the instance that passes a key on, or 0
		held     int
		advice   string
	}{
		{"the only instance is stuck", func(i int) int { return order(i < 400) }, 100, "step-check-held"},
		{"one of two is stuck", func(i int) int { return (1 + i%2) * order(i < 300 || i%2 == 1) }, 100, "step-check-held"},
		{"a new instance drops half", func(i int) int { return (1 + order(i >= 300)) * order(i < 300 || i%2 == 1) }, 0, "step-repair"},
		{"a restart has ended the loss", func(i int) int { return (1 + order(i >= 400)) * order(i < 300 || i >= 400) }, 0, "step-repair"},
	} {
		w := newWorld()
		w.each(500, func(i int, at int64, key string) {
			w.send("a", at, key, "g")
			if instance := c.senderOf(i); instance > 0 {
				w.send("b", at+w.about(20*ms), key)
				w.messages[len(w.messages)-1].ProducerClient = fmt.Sprint("instance ", instance)
			}
		})
		if _, _, repair := w.list(t, "a", "b"); repair.Held != c.held || w.findings(t) != "step-stopped b 100 "+c.advice {
			t.Errorf("%s: got %+v and the findings %q", c.name, repair, w.findings(t))
		}
	}
}

func TestTheUsualShareIsNotRepaired(t *testing.T) {
	for _, c := range []struct {
		name          string
		keys          int
		arrives       func(i int) bool
		habit         Habit
		replayed      int
		mayBeFiltered bool
	}{
		{"a filter", 500, func(i int) bool { return i%5 == 4 }, PassesSome, 0, false},
		{"a rare filter", 500, func(i int) bool { return i%40 != 0 }, PassesSome, 0, false},
		{"a very rare filter", 400, func(i int) bool { return i%50 != 7 }, PassesAll, 8, true},
		{"a single loss", 500, func(i int) bool { return i != 250 }, PassesAll, 1, false},
		{"a rare filter and a fault", 3000, func(i int) bool { return i%50 != 7 && (i < 500 || i >= 530) }, PassesAll, 30, true},
		{"two faults", 500, func(i int) bool { return (i < 100 || i >= 120) && (i < 300 || i >= 400) }, PassesAll, 120, false},
		{"a filter and a fault", 500, func(i int) bool { return i%2 == 1 && (i < 300 || i >= 400) }, Unsettled, 115, true},
		{"an outage among few keys", 40, func(i int) bool { return i < 14 || i >= 26 }, Unsettled, 12, true},
	} {
		withAndWithoutKeys(t, func(t *testing.T, w *world) {
			w.each(c.keys, func(i int, at int64, key string) {
				if w.send("a", at, key, "g@sender of b"); c.arrives(i) {
					w.send("b", at+w.about(20*ms), key)
				}
			})
			_, h, repair := w.list(t, "a", "b")
			r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]
			if h.Habit != c.habit || repair.Keys-repair.Usual != c.replayed || repair.MayBeFiltered != c.mayBeFiltered || r.Steady != (c.habit == PassesSome) {
				t.Errorf("%s: got habit %d, %+v, steady: %v", c.name, h.Habit, repair, r.Steady)
			}
		})
	}
}

// An order ships once its stock and its booking have both arrived.
func TestOnlyTheEarliestBrokenStepIsReported(t *testing.T) {
	for broken, want := range map[string]string{
		"booked":  "step-stopped booked 50 step-repair",
		"shipped": "step-stopped shipped 50 step-find-sender", // either of its two listeners
	} {
		withAndWithoutKeys(t, func(t *testing.T, w *world) {
			w.each(500, func(i int, at int64, key string) {
				isLost := i >= 200 && i < 300 && i%2 == 0
				stock, booking := at+w.about(50*ms), at+w.about(50*ms)
				w.send("paid", at, key, "stock@sender of deducted", "books@sender of booked")
				w.send("deducted", stock, key, "ship-stock@sender of shipped")
				if !isLost || broken != "booked" {
					w.send("booked", booking, key, "ship-booking@sender of shipped")
				}
				if !isLost {
					w.send("shipped", max(stock, booking)+ms, key)
				}
			})
			reasons, _, repair := w.list(t, "deducted", "shipped")
			isBlocked := reasons[Blocked] == 50 && repair.Keys == 0
			if got := w.findings(t); got != want || isBlocked != (broken == "booked") {
				t.Errorf("with %s broken: got %q, %v and %+v", broken, got, reasons, repair)
			}
		})
	}
}

// Step b is always faster than c, but c does not need it.
func TestAParallelStepDoesNotExcuseALoss(t *testing.T) {
	withAndWithoutKeys(t, func(t *testing.T, w *world) {
		w.each(500, func(i int, at int64, key string) {
			w.send("a", at, key, "g@sender of b", "h@sender of c")
			if i < 400 || i >= 440 {
				w.send("b", at+w.about(2*ms), key)
			}
			if i < 410 || i >= 440 {
				w.send("c", at+w.about(50*ms), key)
			}
		})
		if got := w.findings(t); got != "step-stopped b 40 step-repair; step-stopped c 30 step-repair" {
			t.Errorf("got %q", got)
		}
	})
}

func TestALossWithoutAKnownGroupIsAFinding(t *testing.T) {
	withAndWithoutKeys(t, func(t *testing.T, w *world) {
		w.each(500, func(i int, at int64, key string) {
			if w.send("a", at, key, "g@sender of b", "h@sender of b"); i < 300 || i%4 > 0 {
				w.send("b", at+w.about(20*ms), key)
			}
		})
		found, err := watch(t, new(Watcher), w, w.judge)
		if err != nil || len(found) != 1 || found[0].Values["lost"] != "50" || found[0].Values["candidates"] != "g, h" || len(found[0].Groups) > 0 {
			t.Errorf("got %+v, %v", found, err)
		}
		if w.waiting = true; w.findings(t) != "" {
			t.Errorf("while the groups have yet to consume the messages, got %q", w.findings(t))
		}
	})
}

func TestAStepThatBeginsToHappenTwice(t *testing.T) {
	for _, c := range []struct {
		name   string
		counts func(i int) []int // of the key's messages in a, b and c
		want   string
	}{
		{"b is sent twice, and c follows each", func(i int) []int { return []int{1, 1 + order(i >= 400), 1 + order(i >= 400)} },
			"step-repeated b 100 step-list-repeated"},
		{"b has always been sent twice", func(int) []int { return []int{1, 2, 2} }, ""},
		{"a few stray repetitions", func(i int) []int { return []int{1, 1 + order(i%100 == 99), 1} }, ""},
	} {
		withAndWithoutKeys(t, func(t *testing.T, w *world) {
			w.each(500, func(i int, at int64, key string) {
				for n, step := range []string{"a g@sender of b", "b h@sender of c", "c i"} {
					topic, group, _ := strings.Cut(step, " ")
					for range c.counts(i)[n] {
						at += w.about(5 * ms)
						w.send(topic, at, key, group)
					}
				}
			})
			s := w.survey(t)
			isTwice := slices.ContainsFunc(s.Funnels(trail.FlowStep{})[0].Rows[1:], func(r Row) bool {
				stops, isExact, err := s.Repeated(t.Context(), &r)
				return r.Twice == 100 && len(stops) == 100 && isExact && err == nil
			})
			if got := w.findings(t); got != c.want || isTwice != (c.want != "") {
				t.Errorf("%s: got %q; in the funnel: %v", c.name, got, isTwice)
			}
		})
	}
}

func TestAStepThatFiltersCanBreakToo(t *testing.T) {
	for seed := range uint64(10) {
		for _, c := range []struct {
			name    string
			share   func(i int) float64
			finding bool
		}{
			{"a steady filter", func(int) float64 { return 0.4 }, false},
			{"a drift", func(i int) float64 { return 0.9 - 0.45*float64(i)/2000 }, false},
			{"a fault", func(i int) float64 { return 0.4 - 0.27*float64(order(i >= 1500)) }, true},
			{"a fault that was fixed", func(i int) float64 { return 0.55 - 0.25*float64(order(i >= 800 && i < 1200)) }, true},
		} {
			w, lost := newWorld(), Period{}
			w.Rand = rand.New(rand.NewPCG(seed, 1))
			w.each(2000, func(i int, at int64, key string) {
				w.send("a", at, key, "g@sender of b")
				if luck := w.Float64(); luck < c.share(i) {
					w.send("b", at+w.about(20*ms), key)
				} else if luck < c.share(0) {
					lost = Period{cmp.Or(lost.FromMicros, begin+at), begin + at}
				}
			})
			if got := w.findings(t); strings.HasPrefix(got, "step-declined b") != c.finding {
				t.Errorf("%s, seed %d: got %q", c.name, seed, got)
			}
			if !c.finding {
				continue
			}
			if _, _, r := w.list(t, "a", "b"); !r.MayBeFiltered || !r.has(lost.FromMicros) || !r.has(lost.ToMicros) || r.Usual < r.Keys/3 {
				t.Errorf("%s, seed %d: keys were lost in %v, and the advice is %+v", c.name, seed, lost, r)
			}
		}
	}
}

func TestAStepThatFiltersCanBeLateOrStandStill(t *testing.T) {
	for takes, wantLate := range map[int64]bool{3 * second: true, 1000 * second: false} {
		w := newWorld()
		slow := &pool{world: w}
		w.each(500, func(i int, at int64, key string) {
			switch w.send("a", at, key, "g@sender of b"); {
			case i%2 == 0:
			case i < 100:
				w.send("b", at+w.about(20*ms), key)
			default:
				slow.work(at, takes, key)
			}
		})
		_, h, repair := w.list(t, "a", "b")
		r := w.survey(t).Funnels(trail.FlowStep{})[0].Rows[1]
		if (r.Late > 0) != wantLate || (h.StillSinceMicros == 0) != wantLate || repair.Keys != repair.Usual {
			t.Errorf("with %d s for each key, %d are late, and the advice is %+v, %+v", takes/second, r.Late, h, repair)
		}
	}
}

func TestASmallLossAtAFilterShowsInItsOwnRange(t *testing.T) {
	w := newWorld()
	w.each(2500, func(i int, at int64, key string) {
		isLost := i >= 1500 && i < 2200 && i%10 == 0
		if w.send("a", at, key, "g@sender of b"); i%2 == 0 && !isLost {
			w.send("b", at+w.about(20*ms), key)
		}
	})
	l := w.survey(t).Links[0]
	for asked, want := range map[Period]Habit{{0, 500}: PassesSome, {0, 140}: PassesSome, {300, 440}: Unsettled} {
		h, err := ReadHistory(t.Context(), w, l, Period{begin + asked.FromMicros*second, begin + asked.ToMicros*second}, w.now)
		if err != nil || h.Habit != want {
			t.Errorf("in %v, got %+v, %v", asked, h, err)
		}
	}
}

// Half of the keys never get the second input, and rightly stop.
func TestAReplayOfOneInputDoesNotMakeTheOtherLate(t *testing.T) {
	w := newWorld()
	w.each(500, func(i int, at int64, key string) {
		if w.send("meal", at, key, "h@sender of pickup"); i%2 == 0 {
			return
		}
		w.send("rider", at+w.about(50*ms), key, "g@sender of pickup")
		if i >= 300 && i < 360 {
			w.redeliver(590 * second)
			at = 590 * second
		}
		w.send("pickup", at+100*ms, key)
	})
	s := w.survey(t)
	if r := s.RowOf(s.LinkBetween(trail.FlowStep{Topic: "meal"}, trail.FlowStep{Topic: "pickup"})); r.Late > 0 || r.Missing != 250 {
		t.Errorf("got %+v", r)
	}
}
