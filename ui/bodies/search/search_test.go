package search

import (
	"bytes"
	"compress/zlib"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/charset/charsettest"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/bodies/bodiestest"
)

func matcher(t testing.TB, q Query) *Matcher {
	t.Helper()
	m, err := NewMatcher(q)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func plain(body string) message.View {
	return bodiestest.Message("orders", 0, []byte(body), message.PropTags, "paid", message.PropKeys, "k1 k2", "region", "eu")
}

func compressed(body string) message.View {
	var b bytes.Buffer
	z := zlib.NewWriter(&b)
	_, _ = z.Write([]byte(body))
	_ = z.Close()
	return bodiestest.Message("orders", message.FlagCompressed, b.Bytes())
}

func TestMatch(t *testing.T) {
	packed, _ := bodies.Pack(bodiestest.DescriptorSet())
	schema, err := bodies.Compile(bodies.Spec{Descriptors: packed, TagTypes: map[string]string{"": "Order"}})
	if err != nil {
		t.Fatal(err)
	}
	wire := bodiestest.Protobuf("shop.Order", `{"orderId":"9007199254740993","state":"PAID"}`)
	proto := bodiestest.Message("orders", 0, append(wire, bodiestest.Protobuf("shop.Refund", `{"reason":"newer"}`)...))
	order := plain(`{"id":9007199254740993,"amount":120.5,"name":"\u5f20\u4e09 \ud83d\ude00","url":"a\/b","items":[{"sku":"X1"}]}`)
	huge := compressed(strings.Repeat(" ", bodies.MaxBytes) + "late")
	const yes, no = "match", ""
	for _, c := range []struct {
		q    Query
		v    message.View
		want string // yes, no or a gap
	}{
		{Query{Text: "x1"}, order, yes},
		{Query{Text: "x1", MatchCase: true}, order, no},
		{Query{Text: "张三 😀"}, order, yes},
		{Query{Text: "a/b"}, order, yes},
		{Query{Text: "ПРИВЕТ é"}, plain("Привет É"), yes},
		{Query{Text: "paid"}, order, no},
		{Query{Text: "needle"}, compressed("a Needle"), yes},
		{Query{Text: "late"}, huge, api.GapTruncated},
		{Query{Text: "x"}, bodiestest.Message("orders", message.FlagCompressed, []byte("x")), api.GapCorrupt},
		{Query{Text: "9007199254740993"}, proto, yes},
		{Query{Text: "newer"}, proto, yes},
		{Query{Condition: `body.order_id == 9007199254740993 && body.state == "PAID" && body.customer == ""`}, proto, yes},
		{Query{Condition: `body.id == 9007199254740993 && body.amount > 100`}, order, yes},
		{Query{Condition: `body.id == 9007199254740992`}, order, no},
		{Query{Condition: `body.items.exists(i, i.sku.matches("^X")) && body.name.startsWith("张")`}, order, yes},
		{Query{Condition: `properties.region == "eu" && tag == "paid" && "k2" in keys`}, plain("not JSON"), yes},
		{Query{Condition: `text.contains("late")`}, huge, api.GapTruncated},
		{Query{Condition: `tag == "x"`}, huge, no},
		{Query{Condition: `body.amont > 1`}, order, api.NoteMissingField},
		{Query{Condition: `properties.zone == "a"`}, order, api.NoteMissingField},
		{Query{Condition: `!has(body.amont)`}, order, yes},
		{Query{Condition: `body.name > 1`}, order, api.GapConditionFailed},
		{Query{Condition: `body.amount`}, order, api.GapConditionFailed},
		{Query{Condition: `body.a == 1`}, plain(`{"a":1} trailing`), api.GapNotJSON},
		{Query{Condition: `!has(body.a)`}, plain(`text`), api.GapNotJSON},
		{Query{Condition: `body.a == 1 && tag == "other"`}, plain("text"), no},
		{Query{Text: "absent", Condition: `body.a == 1`}, plain("text"), no},
		{Query{Condition: `body.all(a, body.all(b, body.all(c, true)))`}, plain("[" + strings.Repeat("1,", 999) + "1]"), api.GapConditionFailed},
	} {
		got := matcher(t, c.q).match(t.Context(), c.v, schema)
		if got.matches != (c.want == yes) || !got.matches && got.gap != c.want {
			t.Errorf("%+v in %.80q: got %+v, want %q", c.q, c.v.Body(), got, c.want)
		}
	}
}

func TestInvalidConditions(t *testing.T) {
	for condition, want := range map[string]string{"body.a = 1": "column 8", "amount > 1": "'amount'", "tag": "type string",
		`text.matches("(")`: "invalid matches"} {
		if _, err := NewMatcher(Query{Condition: condition}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", condition, err, want)
		}
	}
}

// Text is found in any letter case and however a JSON encoder has escaped it, whatever precedes it and whichever encoding is
// declared. Its excerpt is valid.
func FuzzFind(f *testing.F) {
	f.Add("before \\u", "<Zü\"rich>\u2028@[`{", "\\ud83d 订单\xff")
	f.Add("0", "Zü", "\\ud83d 订\xe5\x8dd ")
	f.Add("订\xe5\x8d", "so-1001", "")
	f.Add("\xd5\xc5\x81", "A-1", "") // in GBK, the A is the second byte of a character
	f.Fuzz(func(t *testing.T, before, text, after string) {
		if text == "" || !utf8.ValidString(text) {
			return
		}
		quoted, _ := json.Marshal(text)
		upper := strings.Map(func(r rune) rune {
			if 'a' <= r && r <= 'z' {
				return r - 'a' + 'A'
			}
			return r
		}, text)
		for _, encoding := range []string{"", "gbk", "windows-1252"} {
			charsettest.DeclareBodies(t, encoding)
			for _, body := range []string{before + " " + string(quoted) + after, before + upper + after} {
				got := matcher(t, Query{Text: text}).match(t.Context(), plain(body), nil)
				if e := got.excerpt; !got.matches || !utf8.ValidString(e.Before+e.Match+e.After) {
					t.Errorf("%q in %q, with the encoding %q: got %+v", text, body, encoding, got)
				}
			}
		}
	})
}

func TestIndexAgreesWithTheLibrary(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	random := func(n int) (s string) {
		for range n {
			s += []string{"a", "A", "b", "@", "`", "订"}[r.IntN(6)]
		}
		return s
	}
	for range 5000 {
		text, body := random(1+r.IntN(5)), random(r.IntN(100))
		for matchCase, want := range map[bool]int{true: strings.Index(body, text),
			false: strings.Index(strings.ToLower(body), strings.ToLower(text))} {
			if got := newFinder(text, matchCase).index([]byte(body)); got != want {
				t.Fatalf("%q in %q, matchCase %v: got %d, want %d", text, body, matchCase, got, want)
			}
		}
	}
}

func TestLowerASCII(t *testing.T) {
	for c := range 256 {
		b, want := bytes.Repeat([]byte{byte(c)}, 9), byte(c)
		if 'A' <= c && c <= 'Z' {
			want += 'a' - 'A'
		}
		if lowerASCII(b); bytes.Count(b, []byte{want}) != len(b) {
			t.Errorf("%#x became %x", c, b)
		}
	}
}

// fakeLog holds 100 messages that alternate between two broker groups. Message i has the ID i and the store time i+1,
// and every tenth contains "needle".
type fakeLog struct {
	failBelow int           // if positive, reading broker group b's messages below this one fails
	delay     time.Duration // of each read
}

func (l fakeLog) open(before map[string]int64) (ranges []inspect.Range) {
	for n, name := range []string{"a", "b"} {
		var rest []message.View
		for i := 98 + n; i >= 0; i -= 2 {
			body := "hay"
			if i%10 == 0 || i == 5 {
				body = "needle"
			}
			v := bodiestest.Message("orders", 0, []byte(body), message.PropUniqKey, fmt.Sprintf("%02d", i))
			message.Place(v, 0, int64(i/2), int64(i+1), int64(i+1))
			if before[name] == 0 || v.Position() < before[name] {
				rest = append(rest, v)
			}
		}
		ranges = append(ranges, inspect.Range{Broker: name, RangeInfo: inspect.RangeInfo{Messages: int64(len(rest))},
			Next: func() (page []message.View, _ error) {
				time.Sleep(l.delay)
				if name == "b" && len(rest) > 0 && int(rest[0].Position()) <= l.failBelow {
					return nil, errors.New("the store is down")
				}
				n := min(5, len(rest))
				page, rest = rest[:n], rest[n:]
				return page, nil
			}})
	}
	return ranges
}

const allNeedles = "90 80 70 60 50 40 30 20 10 05 00"

// run continues a search at next, and returns the IDs of its matches and its last line.
func (l fakeLog) run(ctx context.Context, t *testing.T, next string, change func(*Scan)) (ids []string, last *api.BodySearch) {
	t.Helper()
	s := &Scan{Matcher: matcher(t, Query{Text: "needle"}), Cursor: Cursor{ToMicros: 1}, Limit: 100, MaxBytes: 1 << 30, Timeout: time.Hour}
	if next != "" {
		var err error
		if s.Cursor, err = ParseCursor(next, 0); err != nil {
			t.Fatal(err)
		}
	}
	s.Ranges = l.open(s.Cursor.Before())
	if change != nil {
		change(s)
	}
	err := s.Run(ctx, func(line *api.BodySearch) error {
		for _, m := range line.Matches {
			ids = append(ids, m.ID)
		}
		last = line
		return nil
	})
	if !errors.Is(err, ctx.Err()) || last.Done != (err == nil) {
		t.Fatalf("error %v, last line %+v", err, last)
	}
	return ids, last
}

// However a search is stopped, it states what remains, and continuing it finds each match exactly once.
func TestStoppedSearchContinues(t *testing.T) {
	for stoppedBy, budget := range map[string]func(*Scan){
		api.StoppedByLimit:   func(s *Scan) { s.Limit = 3 },
		api.StoppedByBytes:   func(s *Scan) { s.MaxBytes = 1000 },
		api.StoppedByTimeout: func(s *Scan) { s.Timeout = 4500 * time.Millisecond },
		"":                   nil, // canceled
	} {
		synctest.Test(t, func(t *testing.T) {
			var all []string
			requests, last := 0, &api.BodySearch{}
			for ; requests == 0 || last.Next != ""; requests++ {
				ctx, cancel := context.WithCancel(t.Context())
				if stoppedBy == "" {
					time.AfterFunc(4500*time.Millisecond, cancel)
				}
				var ids []string
				ids, last = fakeLog{delay: time.Second}.run(ctx, t, last.Next, budget)
				cancel()
				all = append(all, ids...)
				rest := api.SearchGap{Code: api.GapUnfinished, Messages: 100 - last.Searched, UntilMicros: 1000 * (100 - last.Searched)}
				if last.Next != "" && (last.StoppedBy != stoppedBy || len(last.Gaps) != 1 || last.Gaps[0] != rest) {
					t.Fatalf("%q: got %+v, want the gap %+v", stoppedBy, last, rest)
				}
			}
			if strings.Join(all, " ") != allNeedles || requests < 3 || len(last.Gaps) > 0 || last.Matched != 11 ||
				last.Searched != 100 || last.Messages != 100 {
				t.Errorf("%q: got %v in %d requests, ending with %+v", stoppedBy, all, requests, last)
			}
		})
	}
}

func TestFailedBrokerGroupIsAGap(t *testing.T) {
	ids, last := fakeLog{failBelow: 20}.run(t.Context(), t, "", nil)
	want := api.SearchGap{Code: api.GapUnreadable, Broker: "b", Messages: 10, UntilMicros: 22_000, Detail: "the store is down"}
	if len(ids) != 10 || len(last.Gaps) != 1 || last.Gaps[0] != want {
		t.Fatalf("got %v and %+v, want the gap %+v", ids, last, want)
	}
	if ids, last = (fakeLog{}).run(t.Context(), t, last.Next, nil); !slices.Equal(ids, []string{"05"}) || len(last.Gaps) > 0 {
		t.Errorf("after the store has recovered: got %v and %+v", ids, last)
	}
}

func TestNothingIsClaimedOnlyWithoutGaps(t *testing.T) {
	for code, change := range map[string]func(*Scan){
		"":                      func(*Scan) {},
		api.GapUnreachable:      func(s *Scan) { s.Ranges[0] = inspect.Range{Broker: "a", Err: errors.New("down")} },
		api.GapUnconfirmed:      func(s *Scan) { s.Ranges[0].Unconfirmed = true },
		api.GapDeleted:          func(s *Scan) { s.Ranges[0].DeletedUntil = 1 },
		api.GapDeletedMeanwhile: func(s *Scan) { s.Ranges[0].Messages++ },
		api.GapPending:          func(s *Scan) { s.HasPending = true },
		api.GapLiteExpired:      func(s *Scan) { s.Ranges[0].Lite = true },
		api.GapLiteLimit:        func(s *Scan) { s.Ranges[0].MoreLites = true },
		api.GapHidden:           func(s *Scan) { s.Transform = func(message.View) message.View { return nil } },
		api.GapNotJSON:          func(s *Scan) { s.Matcher = matcher(t, Query{Condition: "body.a == 1"}) },
		api.GapMasked: func(s *Scan) { // what the transform removes cannot be found
			s.Matcher = matcher(t, Query{Text: "needle"})
			s.Transform = func(v message.View) message.View { return message.AppendWithoutBody(nil, v) }
		},
	} {
		_, last := fakeLog{}.run(t.Context(), t, "", func(s *Scan) { s.Matcher = matcher(t, Query{Text: "absent"}); change(s) })
		if code == "" && (last.Answer != trail.Nothing || len(last.Gaps) > 0) ||
			code != "" && (last.Answer != trail.NotRecorded || len(last.Gaps) != 1 || last.Gaps[0].Code != code) {
			t.Errorf("gap %q: got %+v", code, last)
		}
	}
}

func BenchmarkMatch(b *testing.B) {
	v := plain(`{"amount":12,"items":[` + strings.Repeat(`{"sku":"AB-1234","name":"A product of the shop","count":3},`, 17) + `{}]}`)
	for name, q := range map[string]Query{"text": {Text: "absent"}, "matchCase": {Text: "absent", MatchCase: true},
		"condition": {Condition: "body.amount > 100"}} {
		b.Run(name, func(b *testing.B) {
			m := matcher(b, q)
			b.SetBytes(int64(len(v)))
			for b.Loop() {
				m.match(b.Context(), v, nil)
			}
		})
	}
}
