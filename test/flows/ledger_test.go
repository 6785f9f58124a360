//go:build exhaustive

package flows

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/tracing/trail"
)

// An entry is a line of the applications' ledger.
type entry struct {
	Kind, App, ID, Topic, Tag, By, Cause string
	Keys                                 []string
	From, To                             string // of a fault
}

func (e *entry) in(step trail.FlowStep) bool {
	return e.Topic == step.Topic && (step.Tag == "" || e.Tag == step.Tag)
}

// A handover is a message with the one that has caused it.
type handover struct{ cause, effect *entry }

type ledger struct {
	sent      map[string][]*entry // by ID, one for each cause
	handovers []handover
	faults    []*entry
}

func readLedger(t *testing.T, path string) *ledger {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	l := &ledger{sent: map[string][]*entry{}}
	for line := range strings.Lines(string(text)) {
		e := &entry{}
		if err := json.Unmarshal([]byte(line), e); err != nil {
			t.Fatal(err)
		}
		if e.Kind == "sent" {
			l.sent[e.ID] = append(l.sent[e.ID], e)
		} else if e.Kind == "fault" {
			l.faults = append(l.faults, e)
		}
	}
	for _, all := range l.sent {
		for _, e := range all {
			if causes := l.sent[e.Cause]; len(causes) > 0 {
				l.handovers = append(l.handovers, handover{causes[0], e})
			}
		}
	}
	return l
}

// between returns the handovers from one step directly to another.
func (l *ledger) between(from, to trail.FlowStep) []handover {
	return slices.DeleteFunc(slices.Clone(l.handovers), func(h handover) bool { return !h.cause.in(from) || !h.effect.in(to) })
}

// descends reports whether a message goes back to one of a step.
func (l *ledger) descends(id string, from trail.FlowStep) bool {
	return slices.ContainsFunc(l.sent[id], func(e *entry) bool {
		return len(l.sent[e.Cause]) > 0 && (l.sent[e.Cause][0].in(from) || l.descends(e.Cause, from))
	})
}

// keysOf returns the keys with a prefix that the messages of some steps have.
func (l *ledger) keysOf(prefix string, steps ...trail.FlowStep) map[string]bool {
	keys := map[string]bool{}
	for _, all := range l.sent {
		for _, key := range all[0].Keys {
			if strings.HasPrefix(strings.ToLower(key), strings.ToLower(prefix)) && slices.ContainsFunc(steps, all[0].in) {
				keys[key] = true
			}
		}
	}
	return keys
}

// keyedSteps returns the pairs of steps between which most messages share a key. Tags count only within one topic.
func (l *ledger) keyedSteps() (steps map[[2]trail.FlowStep]handover) {
	steps, balance := map[[2]trail.FlowStep]handover{}, map[[2]trail.FlowStep]int{}
	for _, h := range l.handovers {
		pair := [2]trail.FlowStep{{Topic: h.cause.Topic}, {Topic: h.effect.Topic}}
		if h.cause.Topic == h.effect.Topic {
			pair[0].Tag, pair[1].Tag = h.cause.Tag, h.effect.Tag
		}
		if balance[pair]--; slices.ContainsFunc(h.cause.Keys, func(key string) bool { return slices.Contains(h.effect.Keys, key) }) {
			balance[pair], steps[pair] = balance[pair]+2, h
		}
	}
	for pair, n := range balance {
		if n <= 0 {
			delete(steps, pair)
		}
	}
	return steps
}
