package flows

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// The consumer that sends to b has its client ID.
const sendsToB = "g@sender of b"

func (w *world) number() string { return fmt.Sprint(1e17 + w.Int64N(1e17)) }

func changesOf(l *Link) string {
	if l.Changes.HasShifts() {
		return "~"
	}
	return l.Changes.String()
}

// Every tenth case is lost, and exactly those must be missing, in a sample too.
func TestAStepThatChangesAPrefix(t *testing.T) {
	for _, c := range []struct{ earlier, later, want string }{
		{"#", "PAY_#", "=PAY_"},
		{"PAY_#", "#", "PAY_="},
		{"ORD#", "PAY-#", "ORD=PAY-"},
		{"SO#", "refund:SO#", "=refund:"},
		{"order-#", "transfer-#", "order-=transfer-"},
		{"#", "v2:支付#", "=v2:支付"},
		{"order-# customer-7", "PAY_#", "order-=PAY_"},
		{"orderSn=#", "PAY_#", "~"},
		{"ORD#", "payNo=PAY-#", "~"},
		{"orderSn=SO#", "orderNo=refund:SO#", "~"},
		{"#", "PAY_# orderSn=#", ""},
		{"ORD_# orderSn=#", "PAY_# orderSn=#", ""},
	} {
		for _, size := range []int{300, 6000} {
			for _, kind := range []string{"number", "counter", "uuid"} {
				isSmallID := kind == "counter" && strings.Contains(c.later, "=") && !strings.Contains(c.earlier, "=")
				if size > perTopic && (kind == "uuid" || isSmallID) {
					continue
				}
				w, lost := newWorld(), map[int64]bool{}
				w.each(size, func(i int, at int64, _ string) {
					id := map[string]string{"number": w.number(), "counter": fmt.Sprint(i + 1), "uuid": fmt.Sprintf("%016x%016x", w.Uint64(), w.Uint64())}[kind]
					w.send("a", at, strings.ReplaceAll(c.earlier, "#", id), sendsToB)
					if lost[begin+at] = i%10 == 3; !lost[begin+at] {
						w.send("b", at+w.about(20*ms), strings.ReplaceAll(c.later, "#", id))
					}
				})
				s, name := w.survey(t), fmt.Sprintf("%s to %s, %d of kind %s", c.earlier, c.later, size, kind)
				if len(s.Links) != 1 || changesOf(s.Links[0]) != c.want || s.Links[0].Reused {
					t.Errorf("%s: got the links %s", name, asJSON(s.Links))
					continue
				}
				passages := s.measure(s.Links[0]).passages
				wrong := slices.ContainsFunc(passages, func(p passage) bool { return (p.state != reached) != lost[p.AppendedMicros] })
				if wrong || len(passages) < min(size, 1000) {
					t.Errorf("%s: %d keys are followed, and some wrongly: %v", name, len(passages), wrong)
				}
			}
		}
	}
}

func asJSON(v any) string {
	b, _ := json.Marshal(v)
	return string(b)
}

// Every application here is healthy, so no key may be missing.
func TestPrefixesInFlows(t *testing.T) {
	for _, c := range []struct {
		name  string
		build func(w *world, i int, at, later int64, id string)
		want  string
	}{
		{"a chain", func(w *world, _ int, at, later int64, id string) {
			w.send("a", at, id, sendsToB)
			w.send("b", later, "PAY_"+id+" user-"+w.number(), "h@sender of c")
			w.send("c", later+w.about(20*ms), "PAY_"+id, "i@sender of d")
			w.send("d", later+40*ms+w.about(20*ms), "SHIP_"+id)
		}, "a>b[=PAY_] b>c[] c>d[PAY_=SHIP_]"},
		{"a deployment adds the prefix", func(w *world, i int, at, later int64, id string) {
			w.send("a", at, id, "g")
			w.send("b", later, []string{"", "PAY_"}[i/150]+id)
		}, "a>b[=PAY_]"},
		{"a deployment adds it to a business ID", func(w *world, i int, at, later int64, id string) {
			w.send("a", at, "orderSn="+id, sendsToB)
			w.send("b", later, "orderSn="+[]string{"", "PAY_"}[i/150]+id)
		}, "a>b[~]"},
		{"branches, of which one is rare", func(w *world, i int, at, later int64, id string) {
			w.send("a", at, id, "g")
			if i%100 == 0 {
				w.send("c", later, "NO_"+id)
			} else {
				w.send("b", later, "OK_"+id)
			}
			w.messages[len(w.messages)-1].ProducerGroup = "checks"
		}, "a>b[=OK_,=NO_]"},
		{"two regions count on their own", func(w *world, i int, at, later int64, _ string) {
			id := fmt.Sprint([]string{"EU-", "US-"}[i%2], i/2)
			w.send("a", at, id, sendsToB)
			w.send("b", later, "PAY_"+id)
		}, "a>b[=PAY_]"},
		{"a slow step quotes the key", func(w *world, i int, at, _ int64, _ string) {
			w.send("a", at/2, fmt.Sprint("SO", 3*i))
			w.send("b", at/2+w.about(100*second), fmt.Sprint("refund:SO", 3*i))
		}, "a>b[=refund:]"},
		{"two unrelated counters", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprint("order-", i), "g")
			w.send("b", later, fmt.Sprint("ticket-", i))
		}, ""},
		{"two unrelated counters that start with the date", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprintf("SO20270104%06d", i), "g")
			w.send("b", later, fmt.Sprintf("PAY20270104%06d", i))
		}, ""},
		{"two unrelated counters in business IDs", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprintf("orderSn=SO20270104%06d", i), "g")
			w.send("b", later, fmt.Sprintf("orderSn=TK20270104%06d", i))
		}, ""},
		{"two unrelated flows", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprint("order-", i), sendsToB)
			w.send("b", later, fmt.Sprint("order-", i))
			w.send("x", at+ms, fmt.Sprint("ticket-", i), "h@sender of y")
			w.send("y", later+ms, fmt.Sprint("ticket-", i))
		}, "a>b[] x>y[]"},
		{"each order has a new customer", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprint("order-", i), sendsToB)
			w.send("b", later, fmt.Sprint("customer-", i))
		}, ""},
		{"a service numbers its own messages, and leaves some out", func(w *world, i int, at, later int64, _ string) {
			w.send("a", at, fmt.Sprint("order-", i), sendsToB)
			if i < 200 || i%2 == 0 {
				w.send("b", later, fmt.Sprint("invoice-", min(i, 100+i/2)))
			}
		}, ""},
	} {
		w := newWorld()
		w.each(300, func(i int, at int64, _ string) { c.build(w, i, at, at+5*ms+w.about(20*ms), w.number()) })
		s := w.survey(t)
		var got []string
		for _, l := range s.Links {
			got = append(got, fmt.Sprintf("%s>%s[%s]", l.From, l.To, changesOf(l)))
			if r := s.RowOf(l); r.Missing > 0 || r.Keys != 300 {
				t.Errorf("%s: %d of %d keys are missing in %s", c.name, r.Missing, r.Keys, l.To)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAFormThatNoLinkListsRaisesDoubt(t *testing.T) {
	for _, c := range []struct {
		earlier, later []string // the first earlier message has no follow-up
		field          string
		want           bool
	}{
		{[]string{"1042"}, []string{"PAY_1042"}, "", true},
		{[]string{"orderSn=1042"}, []string{"orderSn=PAY_1042"}, "orderSn", true},
		{[]string{"orderSn=1042"}, []string{"orderSn=7 userId=U1042"}, "orderSn", false},
		{[]string{"qwerty"}, []string{"PAY_qwerty"}, "", true},
		{[]string{"SO8841000123"}, []string{"10086-8841000123"}, "", true},
		{[]string{"10086-1799000000000123"}, []string{"1799000000000123"}, "", true},
		{[]string{"88410001", "188410001"}, []string{"188410001"}, "", false},
		{[]string{"ann-created"}, strings.Fields(strings.ReplaceAll("a# b# c# d# e# f# g# h# i# j# k#", "#", "-created")), "", false},
		{[]string{"ann-created"}, strings.Fields(strings.ReplaceAll("a# b# c# d# e# f# g# h# i# j# PAY_ann#", "#", "-created")), "", true},
		{[]string{"1042"}, []string{"PAY_11042"}, "", false},
		{[]string{"order-1042"}, []string{"customer-1042"}, "", false},
		{[]string{"order-1042"}, []string{"order-7 coupon-1042"}, "", false},
		{[]string{"EU-1042", "US-1042"}, []string{"US-1042"}, "", false},
	} {
		w := newWorld()
		for _, keys := range c.earlier {
			w.send("a", 0, keys)
		}
		for _, keys := range c.later {
			w.send("b", ms, keys)
		}
		f := followup.Expectation{In: []trail.FlowStep{{Topic: "b"}}, Fields: strings.Fields(c.field), NextFields: strings.Fields(c.field)}
		v := f.Expected(&w.messages[0], testHasher)[0]
		got, err := MayHaveChangedForm(t.Context(), w, trail.FlowStep{Topic: "a"}, f, begin, []Absent{{v.Key, v.Hash, begin}})
		if err != nil || got[0] != c.want {
			t.Errorf("%q and %q: got %v, want %v (%v)", c.earlier, c.later, got, c.want, err)
		}
	}
}

func TestRelatives(t *testing.T) {
	w := newWorld()
	w.each(300, func(i int, at int64, _ string) {
		id := fmt.Sprint(1000 + i)
		w.send("a", at, "orderSn=SO"+id, sendsToB)
		w.send("b", at+10*ms+w.about(10*ms), "PAY_"+id, "h@sender of c")
		w.send("c", at+30*ms+w.about(10*ms), "PAY_"+id, "i@sender of d")
		w.send("d", at+50*ms+w.about(10*ms), "SHIP-"+id)
	})
	w.send("elsewhere", 0, "PAY_1042")
	search := func(value string, shift int64) (found []trail.Message, _ error) {
		for _, m := range w.messages {
			if slices.Contains(m.Keys, value) || m.IDs.FieldOf(testHasher.Hash(value)^shift) != "" {
				found = append(found, m)
			}
		}
		return found, nil
	}
	for value, want := range map[string]string{"SO1042": "b:PAY_1042 c:PAY_1042 d:SHIP-1042", "SHIP-1042": "c:PAY_1042 b:PAY_1042 a:orderSn", "1042": ""} {
		links, err := LinksNear(t.Context(), w, Query{NowMicros: w.now}, value, begin+70*second)
		if err != nil {
			t.Fatal(err)
		}
		own, _ := search(value, 0)
		all, err := (&FormSearch{Links: links, Hasher: testHasher, Search: search}).Relatives(value, own)
		var got []string
		for _, r := range all {
			got = append(got, r.Topic+":"+r.Text+r.Field)
		}
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %q (%v)", value, got, want, err)
		}
	}
}

func TestTheMarkOfALinkIsRemoved(t *testing.T) {
	for _, l := range []Link{{Changes: trail.PrefixChanges{{To: "PAY_"}}}, {Fields: []string{"orderSn"}, NextFields: []string{"orderSn"}}} {
		l.KeyPrefix = "by id:"
		var got Link
		if err := json.Unmarshal([]byte(asJSON(l)), &got); err != nil || got.KeyPrefix != "" || !slices.Equal(got.Changes, l.Changes) {
			t.Errorf("%s is read as %+v: %v", asJSON(l), got, err)
		}
	}
}

// A replay has repaired keys that are hours older than those that are still lost, and many of them end in the same digits.
func TestRepairedKeysAreNoOtherForms(t *testing.T) {
	w := newWorld()
	var absent []Absent
	for i := range 1200 {
		at, key := int64(i)*12*second, fmt.Sprintf("order-%x", w.Uint32())
		if w.send("a", at, key); i < 600 {
			w.send("b", 14690*second, key)
		} else if i >= 900 {
			absent = append(absent, Absent{Key: key, StoredMicros: begin + at})
		}
	}
	f := followup.Expectation{In: []trail.FlowStep{{Topic: "b"}}}
	if doubts, err := MayHaveChangedForm(t.Context(), w, trail.FlowStep{Topic: "a"}, f, begin, absent); err != nil || slices.Contains(doubts, true) {
		t.Errorf("some lost keys are in doubt: %v", err)
	}
}
