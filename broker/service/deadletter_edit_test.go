package service

import (
	"bytes"
	"compress/zlib"
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A dead letter can be resent with a different body, tag, keys and properties. The dead letter itself is unchanged,
// and a second resend must be requested explicitly.
func TestResendEditedDeadLetter(t *testing.T) {
	synctest.Test(t, testResendEditedDeadLetter)
}

func testResendEditedDeadLetter(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if _, err := s.Admin.EnsureGroup(context.Background(), "g"); err != nil {
		t.Fatal(err)
	}
	h := headerWith("orders", "a", "TAGS", "paid", "KEYS", "k1 k2", "currency", "CHF", "shop", "7")
	h.SysFlag = message.FlagCompressed
	var packed bytes.Buffer
	w := zlib.NewWriter(&packed)
	_, _ = w.Write([]byte(`{"price":"12,50"}`))
	_ = w.Close()
	r := ok(t, send(t, s, c, h, packed.String()))
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	ok(t, send(t, s, c, headerWith("%RETRY%g", "x"), "creates the retry topic"))
	letter := awaitMessage(t, s, c, "%DLQ%g", 0)
	resend := func(change *inspect.LetterChange, again bool) (inspect.Resent, *core.Error) {
		type both struct {
			r   inspect.Resent
			err *core.Error
		}
		done := make(chan both, 1)
		s.DeadLetters.ResendAs("g", 0, change, again, "li", func(r inspect.Resent, err *core.Error) {
			done <- both{r, err}
		})
		b := <-done
		return b.r, b.err
	}
	text := func(s string) *string { return &s }
	for want, change := range map[string]*inspect.LetterChange{
		"match the dead letter": {Tags: text("paid"), NewBody: true, Body: []byte(`{"price":"12,50"}`)},
		"is empty":              {NewBody: true},
		"has 4194305 bytes, the limit is 4194304": {NewBody: true, Body: make([]byte, 4<<20+1)},
		"UNIQ_KEY is reserved":                    {Properties: map[string]string{"UNIQ_KEY": "b"}},
		"control characters":                      {Keys: text("a\x02b")},
		"invalid property":                        {Properties: map[string]string{"a\x01b": "c"}},
		"the limit is 32":                         {Properties: map[string]string{"long": strings.Repeat("x", 1<<15)}},
	} {
		r, err := resend(change, false)
		if err == nil || !strings.Contains(err.Text, want) || r.Outcome == OutcomeResent {
			t.Errorf("got %+v, %v; want an error containing %q", r, err, want)
		}
	}
	change := &inspect.LetterChange{Tags: text("repaired"), Keys: text(""), NewBody: true, Body: []byte("\xff\x00"),
		Properties: map[string]string{"currency": "EUR", "shop": "7"}, Remove: []string{"none", "shop"}}
	if r, err := resend(change, false); err != nil || r.Outcome != OutcomeResent {
		t.Fatalf("%+v %v", r, err)
	}
	v := awaitMessage(t, s, c, "%RETRY%g", 1)
	if string(v.Body()) != "\xff\x00" || v.Compression() != "" || prop(v, "TAGS") != "repaired" ||
		message.Property(v.Properties(), "KEYS") != nil || prop(v, "currency") != "EUR" || prop(v, "shop") != "7" ||
		prop(v, "UNIQ_KEY") != "IDa" || prop(v, "CONTRAIL_RESENT_FROM") != letterID(letter) {
		t.Errorf("resent as %q with %q", v.Body(), v.Properties())
	}
	l, err := s.DeadLetters.List("g", 0, 1)
	if err != nil || l.Letters[0].ResentBy != "li" || l.Letters[0].Change != "body, tag, keys, currency" {
		t.Errorf("%+v %v", l, err)
	}
	nearlyFull := &inspect.LetterChange{Properties: map[string]string{"long": strings.Repeat("x", 32_600)}}
	if r, err := resend(nearlyFull, true); err != nil || r.Outcome != OutcomeResent {
		t.Errorf("properties that a send may have: %+v %v", r, err)
	}
	if got := awaitMessage(t, s, c, "%DLQ%g", 0); !bytes.Equal(got, letter) {
		t.Errorf("the dead letter was modified: %q", got)
	}
	if r, err := resend(change, false); err != nil || r.Outcome != OutcomeAlready {
		t.Errorf("second resend: %+v %v", r, err)
	}
}

// A group gets its retry topic with its first heartbeat or retry, so it can have a dead letter but no retry topic.
func TestResendCreatesTheRetryTopic(t *testing.T) {
	s := open(t, vfs.NewMem(), "log", shortDelays)
	defer s.Close()
	c := core.NewClient(addr, "remoting")
	if _, err := s.Admin.EnsureGroup(t.Context(), "g"); err != nil {
		t.Fatal(err)
	}
	r := ok(t, send(t, s, c, headerWith("orders", "a"), "poison"))
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	checkResent := func(want bool) {
		t.Helper()
		if d := s.Inspect.dead("g", time.Now()); d.Resent != want {
			t.Errorf("got %+v, want Resent to be %v", d, want)
		}
	}
	checkResent(false)
	done := make(chan struct{})
	s.DeadLetters.Resend("g", 0, false, "li", func(r inspect.Resent, err *core.Error) {
		if err != nil || r.Outcome != OutcomeResent || r.Topic != "%RETRY%g" {
			t.Errorf("got %+v, %v; want it resent to %%RETRY%%g", r, err)
		}
		close(done)
	})
	<-done
	checkResent(true)
	r = ok(t, send(t, s, c, headerWith("orders", "b"), "poison"))
	ok(t, sendBack(t, s, c, SendBackRequest{Group: "g", Position: r.Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	checkResent(false)
}
