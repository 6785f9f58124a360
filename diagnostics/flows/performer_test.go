package flows

import (
	"fmt"
	"strings"
	"testing"
)

// by sets the producer of the last message. All applications share one producer group.
func (w *world) by(client string) {
	m := &w.messages[len(w.messages)-1]
	m.ProducerGroup, m.ProducerClient = "mall", client
}

func TestSendersOfJavaApplications(t *testing.T) {
	for _, c := range []struct {
		name  string
		build func(w *world, at int64, key string)
		want  string
	}{
		{"two steps in one process", func(w *world, at int64, key string) {
			w.send("a", at, key, "g@h@200#2")
			w.by("h@100#1")
			at += w.about(20 * ms)
			w.send("b", at, key, "h@h@200#3")
			w.by("h@200#1")
			w.send("c", at+w.about(20*ms), key)
			w.by("h@200#1")
		}, "a>b:g[] b>c:[h]"},
		{"a timer of the first producer", func(w *world, at int64, key string) {
			w.send("a", at, key, "g@h@200#2")
			w.by("h@100#1")
			w.send("b", at+w.about(20*ms), key)
			w.by("h@100#4")
		}, "a>b:[]"},
		{"listeners of two steps in the sender's process", func(w *world, at int64, key string) {
			w.send("a", at, key, "g@h@200#2", "h@h@300#2")
			w.by("h@100#1")
			w.send("b", at+w.about(ms), key, "audit@h@300#3")
			w.by("h@200#1")
			w.send("c", at+w.about(200*ms), key)
			w.by("h@300#1")
		}, "a>b:g[] b>c:[audit]"},
		{"a step that waits for the second of those", func(w *world, at int64, key string) {
			w.send("a", at, key, "g@h@200#2", "audit@h@300#2")
			w.by("h@100#1")
			at += w.about(500 * ms)
			w.send("b", at, key, "h@h@300#3")
			w.by("h@200#1")
			w.send("c", at+w.about(20*ms), key)
			w.by("h@300#1")
		}, "a>b:g[] b>c:h[]"},
	} {
		w := newWorld()
		w.each(200, func(_ int, at int64, key string) { c.build(w, at, key) })
		var got []string
		for _, l := range w.survey(t).Links {
			got = append(got, fmt.Sprint(l.From, ">", l.To, ":", l.Group, l.Candidates))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// The follow-up of a message without the key is paired with an unrelated message, so only a client can prove the link.
func TestAReusedKeyThatSomeEarlierMessagesLack(t *testing.T) {
	for consumer, want := range map[string]int{"g@sender of b": 1, "g": 0} {
		for _, keyless := range []bool{false, true} {
			w := newWorld()
			w.keyless = keyless
			w.each(600, func(_ int, at int64, _ string) {
				key := fmt.Sprint("customer-", w.IntN(80))
				w.send("a", at, []string{key, key, ""}[w.IntN(3)], consumer)
				w.send("b", at+w.about(20*ms), key)
			})
			if got := len(w.survey(t).Links); got != want {
				t.Errorf("consumer %q, keyless %v: got %d links, want %d", consumer, keyless, got, want)
			}
		}
	}
}

func TestAUserIsTheCaseIfTheFirstProducerContinuesIt(t *testing.T) {
	w := newWorld()
	w.each(200, func(_ int, at int64, _ string) {
		user := fmt.Sprint("userId=", w.Int64())
		w.send("accounts", at, user, "inviter@sender of invites")
		w.send("invites", at+w.about(20*ms), user, "mailer")
		w.send("activations", at+w.about(30*second), user)
		w.by("sender of accounts")
	})
	if links := w.survey(t).Links; len(links) != 2 || links[1].From.Topic != "invites" || links[1].Group != "" {
		t.Errorf("got %+v", links)
	}
}
