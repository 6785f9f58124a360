package service

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// numbered returns the header of a message with the property n.
func numbered(topic, tag string, n int) *SendHeader {
	h := header(topic, tag, 0)
	h.Properties = message.AppendProperty(h.Properties, "n", strconv.Itoa(n))
	return h
}

func sqlPull(c *core.Client, expression string, offset int64) *PullRequest {
	return &PullRequest{Client: c, Group: "g", Topic: "orders", Offset: offset, Subscription: expression,
		ExpressionType: core.ExpressionSQL, SysFlag: PullSubscription}
}

// A pull with an SQL92 filter returns the matching messages in order, and its next offset skips those that do not
// match.
func TestSQLFilter(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	for i := range 100 {
		ok(t, send(t, s, c, numbered("orders", []string{"a", "b"}[i%2], i), fmt.Sprint("m", i)))
	}
	for expression, want := range map[string][]string{
		"n > 96":                              {"m97", "m98", "m99"},
		"n BETWEEN 3 AND 5 OR n = '7'":        {"m3", "m4", "m5", "m7"},
		"TAGS = 'a' AND n < 4":                {"m0", "m2"},
		"absent IS NULL AND n IN ('1', '98')": {"m1", "m98"},
	} {
		var got []string
		for at := int64(0); at < 100; {
			r := pullOnce(s, sqlPull(c, expression, at))
			if r.Code != core.CodeSuccess && r.Code != core.CodePullRetryImmediately || r.NextBegin <= at {
				t.Fatalf("%s at %d: code %d %s, next %d", expression, at, r.Code, r.Remark, r.NextBegin)
			}
			got = append(got, messages(t, r)...)
			at = r.NextBegin
			r.Release()
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", expression, got, want)
		}
	}
	if r := pullOnce(s, sqlPull(c, "absent = 1", 0)); r.Code != core.CodePullRetryImmediately || r.NextBegin != 100 {
		t.Errorf("nothing matches: code %d, next %d", r.Code, r.NextBegin)
	}
}

// The error for an invalid expression gives the position of the mistake, or the limit that was exceeded.
func TestInvalidExpressions(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, header("orders", "a", 0), "x"))
	for expression, want := range map[string]string{
		"a >":                        "line 1, column 4",
		"a = 1 AND\n  b LIKE 'x'":    "line 2, column 5",
		"":                           "line 1, column 1",
		strings.Repeat("x", 1<<20):   "1048576 bytes, the limit is 65536",
		strings.Repeat("(", 10_000):  "256 levels deep",
		"a = 'x' " + "OR b = 1 2 3;": "line 1, column 18",
	} {
		r := pullOnce(s, sqlPull(c, expression, 0))
		if r.Code != core.CodeSubscriptionParseFailed ||
			!strings.HasPrefix(r.Remark, "parse the consumer's subscription failed: ") ||
			!strings.Contains(r.Remark, want) {
			t.Errorf("%.40q: got code %d %.200s, want %s", expression, r.Code, r.Remark, want)
		}
		if err := s.CheckSubscription(core.ExpressionSQL, expression); err == nil || err.Text != r.Remark {
			t.Errorf("%.40q: CheckSubscription returned %v, want the same error as the pull", expression, err)
		}
	}
	if err := s.CheckSubscription("XPATH", "a"); err == nil || err.Code != core.CodeSystemError ||
		!strings.Contains(err.Text, "XPATH") {
		t.Errorf("unknown expression type: %v", err)
	}
}

// A message that does not match the filter does not wake a long poll, and the response's next offset skips it.
func TestSQLLongPollIsWokenByMatchingMessage(t *testing.T) {
	var recorded []core.Delivery
	s := open(t, vfs.NewMem(),
		"log", func(o *core.Options) { o.Delivered = func(d core.Delivery) { recorded = append(recorded, d) } })
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, numbered("orders", "a", 0), "m0"))
	req, ch := sqlPull(c, "n >= 3", 1), make(chan *PullResult, 1)
	req.SysFlag |= PullSuspend
	req.SuspendMillis = 60_000
	s.Pull(req, func(r *PullResult) { ch <- r })
	for i := 1; i < 4; i++ {
		select {
		case r := <-ch:
			t.Fatalf("woken by a message that does not match: %+v", r)
		default:
		}
		ok(t, send(t, s, c, numbered("orders", "a", i), fmt.Sprint("m", i)))
	}
	r := <-ch
	if got := messages(t, r); !slices.Equal(got, []string{"m3"}) || r.NextBegin != 4 || s.PendingPolls() != 0 {
		t.Fatalf("%v, next %d", got, r.NextBegin)
	}
	if d := recorded[0]; len(recorded) != 1 || d.From != 1 || d.To != 4 || d.Messages != 1 || d.Filtered != 2 ||
		!slices.Equal(d.Skipped, []int64{1, 2}) {
		t.Fatalf("recorded deliveries: %+v", recorded)
	}
}

// An SQL92 pull examines a bounded number of bytes. It then tells the client to continue immediately, even if the
// request allows long polling.
func TestSQLPullScanIsBounded(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", func(o *core.Options) { o.SegmentBytes = 16 << 20 })
	defer s.Close()
	c, body := core.NewClient(addr, "remoting"), strings.Repeat("x", 100<<10)
	const sent = 3 * core.EvaluateMax / (100 << 10)
	for i := range sent {
		ok(t, send(t, s, c, numbered("orders", "a", i), body))
	}
	at, pulls := int64(0), int64(0)
	for ; at < sent; pulls++ {
		req := sqlPull(c, "n < 0", at)
		req.SysFlag |= PullSuspend
		req.SuspendMillis = 10
		r := pullOnce(s, req)
		if r.Code != core.CodePullRetryImmediately || r.NextBegin <= at ||
			(r.NextBegin-at)*(100<<10) > core.EvaluateMax+
				256<<10 {
			t.Fatalf("at %d: code %d, next %d", at, r.Code, r.NextBegin)
		}
		at = r.NextBegin
	}
	if pulls < 3 || pulls > 5 {
		t.Fatalf("%d pulls for %d messages", pulls, sent)
	}
}

// SQL92 pulls return every matching message once and in order, for any layout of the log and any response size limit.
func TestSQLPullsReturnAllMatches(t *testing.T) {
	s := open(t, vfs.NewMem(), "log")
	defer s.Close()
	c, round := core.NewClient(addr, "remoting"), 0
	rapid.Check(t, func(t *rapid.T) {
		round++
		topic := fmt.Sprint("orders", round)
		var want []string
		n := rapid.IntRange(1, 150).Draw(t, "messages")
		p := s.Batch(c)
		for i := range n {
			v := rapid.IntRange(0, 3).Draw(t, "n")
			body := fmt.Sprintf("%d %s", i,
				strings.Repeat("x", rapid.SampledFrom([]int{0, 10, 3000, 20_000}).Draw(t, "size")))
			if v == 2 {
				want = append(want, body)
			}
			p.Add(numbered(topic, "a", v), []byte(body), Token{})
			p.Add(numbered("other", "a", v), nil, Token{}) // so that the topic's messages are not adjacent in the log
		}
		done := make(chan struct{})
		p.Submit(func(p *Batch) { p.Release(); close(done) })
		<-done
		var got []string
		for at := int64(0); at < int64(n); {
			req := sqlPull(c, "n = 2", at)
			req.Topic = topic
			req.MaxMessages = rapid.Int32Range(1, 40).Draw(t, "max messages")
			req.MaxBytes = rapid.SampledFrom([]int32{1, 5000, 40_000, 0}).Draw(t, "max bytes")
			r := pullOnce(s, req)
			for _, v := range parseAll(r.Body) {
				got = append(got, string(v.Body()))
			}
			if r.NextBegin <= at || r.Messages > int(req.MaxMessages) || r.Messages > 1 && req.MaxBytes > 0 &&
				len(r.Body) > int(req.MaxBytes) {
				t.Fatalf("at %d: %d messages of %d bytes, next %d, for %+v", at, r.Messages, len(r.Body), r.NextBegin,
					req)
			}
			at = r.NextBegin
			r.Release()
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got %d messages, want %d", len(got), len(want))
		}
	})
}

func parseAll(body []byte) (out []message.View) {
	for len(body) > 0 {
		v, err := message.Parse(body)
		if err != nil {
			return nil
		}
		out, body = append(out, v), body[len(v):]
	}
	return out
}

// filterKinds lists one filter of each kind. Each matches all messages of openWithThousand.
var filterKinds = []struct{ name, kind, expression string }{
	{"none", "", "*"}, {"tag", core.ExpressionTag, "x || y"},
	{"sql", core.ExpressionSQL, "n BETWEEN 0 AND 1000000 AND TAGS IN ('x', 'y')"},
}

func openWithThousand(t testing.TB) (*Service, *core.Client) {
	s := open(t, vfs.OS{}, t.TempDir(),
		func(o *core.Options) { o.Durable, o.SegmentBytes, o.PullMessages = false, 64<<20, PullMessagesMax })
	c := core.NewClient(addr, "remoting")
	ok(t, send(t, s, c, numbered("orders", "x", 0), strings.Repeat("b", 1024)))
	p := s.Batch(c)
	for i := 1; i < 1000; i++ {
		p.Add(numbered("orders", "x", i), make([]byte, 1024), Token{})
	}
	done := make(chan struct{})
	p.Submit(func(p *Batch) { p.Release(); close(done) })
	<-done
	return s, c
}

func BenchmarkPull(b *testing.B) {
	s, c := openWithThousand(b)
	defer s.Close()
	for _, k := range filterKinds {
		b.Run(k.name, func(b *testing.B) {
			req := &PullRequest{Client: c, Group: "g", Topic: "orders", MaxMessages: 32, Subscription: k.expression,
				ExpressionType: k.kind}
			b.ReportAllocs()
			for b.Loop() {
				s.Pull(req, func(r *PullResult) { r.Release() })
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*32), "ns/msg")
		})
	}
}
