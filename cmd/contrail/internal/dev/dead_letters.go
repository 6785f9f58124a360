package dev

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// A letter is a dead letter of this run.
type letter struct {
	group, topic, tag, keys, id string
	position                    int64
	attempts                    int32
}

func letterOf(group string, v message.View) letter {
	return letter{group: group, topic: property(v, message.PropRetryTopic), tag: property(v, message.PropTags),
		keys: property(v, message.PropKeys), id: property(v, message.PropUniqKey), position: v.Position(), attempts: v.ReconsumeTimes()}
}

// An expectation names the dead letters that a test wants, by their key or their ID.
type expectation struct{ group, topic, tag, name string }

func (w *witness) expects(l *letter) bool {
	isExpected := func(name string) bool { return name != "" && w.expected[expectation{l.group, l.topic, l.tag, name}] }
	return isExpected(l.id) || slices.ContainsFunc(strings.Fields(l.keys), isExpected)
}

// deadLetters lists the run's dead letters, with the reasons that describe returns.
func (w *witness) deadLetters(describe func(*letter) string) (unexpected, expected *section) {
	unexpected, expected = &section{title: "dead letters"}, &section{title: "expected dead letters"}
	if w.unlisted > 0 {
		unexpected.add("", fmt.Sprintf("came after the first %d, and were only counted", maxLetters), w.unlisted)
	}
	for i := range w.letters {
		l, s := &w.letters[i], unexpected
		if w.expects(l) {
			s = expected
		}
		s.add(l.topic+" in "+l.group, describe(l), 1).addKey(cmp.Or(l.keys, l.id))
	}
	return unexpected, expected
}

// maxErrors is the number of a group's newest dead letters whose errors are looked up.
const maxErrors = 500

// reportedErrors looks up the errors that handlers have reported over OTLP, once for each group.
type reportedErrors struct {
	console *apiclient.Console
	off     bool                        // the node accepts no reports
	byGroup map[string]map[int64]string // by the position of each dead letter that was looked up; "" if it has no error
}

func (r *reportedErrors) describe(ctx context.Context, l *letter) string {
	attempts := fmt.Sprintf("after attempt %d", l.attempts)
	if r.off {
		return attempts
	}
	if r.byGroup == nil {
		r.byGroup = map[string]map[int64]string{}
		r.awaitTrail(ctx)
	}
	if r.byGroup[l.group] == nil {
		r.byGroup[l.group] = r.lookUp(ctx, l.group)
	}
	text, lookedUp := r.byGroup[l.group][l.position]
	if !lookedUp {
		return attempts
	}
	return cmp.Or(text, attempts+"; no error was reported over OpenTelemetry")
}

func (r *reportedErrors) lookUp(ctx context.Context, group string) map[int64]string {
	var page api.DeadLetters
	// This fails if the group was deleted. Its dead letters are then listed without their errors.
	_ = r.console.GetJSON(ctx, "/api/v1/dead-letters/"+url.PathEscape(group), url.Values{"limit": {strconv.Itoa(maxErrors)}}, &page)
	byPosition := map[int64]string{}
	examples := map[string]string{} // by error ID, whose texts may differ in their values
	for _, d := range page.Letters {
		examples[d.ErrorID] = cmp.Or(examples[d.ErrorID], d.Error)
		byPosition[d.Position] = examples[d.ErrorID]
	}
	return byPosition
}

// trailTimeout is how long a report waits for the trail's engine, which starts after the node.
const trailTimeout = 30 * time.Second

// awaitTrail returns when the trail can be queried, or is not going to be.
func (r *reportedErrors) awaitTrail(ctx context.Context) {
	for end := time.Now().Add(trailTimeout); time.Now().Before(end); time.Sleep(readyPoll) {
		var status trail.Status
		if err := r.console.GetJSON(ctx, "/api/v1/trail", nil, &status); err != nil || status.StoreUp {
			return
		}
	}
}
