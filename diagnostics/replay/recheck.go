package replay

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/flows"
	"github.com/contrailmq/contrail/diagnostics/followup"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A replay of stopped keys selects its messages as of its start, so that a node that takes it over selects the same ones. Keys keep
// arriving after that, and this file checks each of them again before its message is delivered.

// Outcomes that only a replay of stopped keys has.
const (
	Arrived  = "arrived"  // its key has reached the next step since the replay started, or may have
	Underway = "underway" // its key may still arrive, so the replay waits for it
)

// A recheck is the current state of the keys of some messages.
type recheck struct {
	history *flows.History
	// stopped has the keys that are still missing by message ID, or is nil for all. Several messages can have one ID.
	stopped map[string][][]string
	at      time.Time
	// incomplete reports that some keys count as arrived only because they may have.
	incomplete bool
}

// isStopped reports whether the keys of a message are still missing.
func (c *recheck) isStopped(m *trail.Message) bool {
	return c.stopped == nil || slices.ContainsFunc(c.stopped[m.ID], func(keys []string) bool { return slices.Equal(keys, m.Keys) })
}

// outcome returns why a message must not be delivered, or "". A nil recheck allows every message.
func (c *recheck) outcome(m *trail.Message) string {
	switch {
	case c == nil:
		return ""
	case !c.isStopped(m):
		return Arrived
	case c.history.IsUnderway(m.AppendedMicros, c.at.UnixMicro()):
		return Underway
	}
	return ""
}

// history returns the history of the step that a job repairs.
func (s *Sources) history(ctx context.Context, j *Job) (*flows.History, error) {
	sel, now := &j.Request.Selection, time.Now().UnixMicro()
	from, f := trail.FlowStep{Topic: sel.Topic, Tag: sel.Tag}, sel.followUp()
	if sel.FollowsIDs() {
		var err error
		withLead := flows.Period{FromMicros: sel.FromMicros - followup.Lead.Microseconds(), ToMicros: math.MaxInt64}
		f, _, err = flows.WithIndexedNames(ctx, s.Trail, from, f, withLead)
		if err == nil && len(f.NextFields) == 0 {
			f, err = flows.WithMatchedFields(ctx, s.Trail, from, f, flows.Period{FromMicros: sel.FromMicros, ToMicros: now})
		}
		if err != nil {
			return nil, selectionError(sel, err)
		}
	}
	h, err := flows.ReadHistory(ctx, s.Trail, flows.LinkOf(from, f, j.Group), flows.Period{FromMicros: sel.FromMicros, ToMicros: sel.ToMicros}, now)
	return h, selectionError(sel, err)
}

// recheck checks the keys of some of a job's messages.
func (s *Sources) recheck(ctx context.Context, j *Job, h *flows.History, messages []trail.Message) (*recheck, error) {
	c, ids := &recheck{history: h, stopped: map[string][][]string{}, at: time.Now()}, make([]string, len(messages))
	for i := range messages {
		ids[i] = messages[i].ID
	}
	current := *j
	current.StartedAt = 0
	found, err := s.selectStored(trail.Pin(ctx), &current, &j.Request.Selection, "", ids)
	if err != nil {
		return nil, err
	}
	if found.Behind {
		return nil, errBehind
	}
	for i := range found.Messages {
		m := &found.Messages[i]
		c.stopped[m.ID] = append(c.stopped[m.ID], m.Keys)
	}
	c.incomplete = found.Incomplete
	return c, nil
}

// recheckAll returns the recheck for a whole selection, or nil if it needs none.
func (s *Sources) recheckAll(ctx context.Context, j *Job, all *Selected) (*recheck, error) {
	switch {
	case j.Request.Selection.By != SelectUnfollowed || len(all.Messages) == 0:
		return nil, nil
	case all.history != nil: // a plan has only just selected its messages
		return &recheck{history: all.history, at: time.Now()}, nil
	}
	h, err := s.history(ctx, j)
	if err != nil {
		return nil, err
	}
	return s.recheck(ctx, j, h, all.Messages)
}

// send passes the messages that a recheck allows to their broker groups, and returns the outcome of each message. It takes at most
// inspect.MaxReplayBatch messages.
func (s *Sources) send(j *Job, messages []trail.Message, c *recheck, dryRun bool) ([]string, error) {
	isAllowed := func(m trail.Message) bool { return c.outcome(&m) == "" }
	isWithheld := func(m trail.Message) bool { return !isAllowed(m) }
	// A key may have arrived because of this very replay, before a restart. Only the broker knows, so it is asked about those too.
	withheld, err := s.sendToBrokers(j, slices.DeleteFunc(slices.Clone(messages), isAllowed), true)
	if err != nil {
		return nil, err
	}
	allowed, err := s.sendToBrokers(j, slices.DeleteFunc(slices.Clone(messages), isWithheld), dryRun)
	if err != nil {
		return nil, err
	}
	outcomes := make([]string, len(messages))
	for i, m := range messages {
		if isAllowed(m) {
			outcomes[i], allowed = allowed[0], allowed[1:]
			continue
		}
		outcomes[i], withheld = withheld[0], withheld[1:]
		if outcomes[i] == inspect.ReplayReady {
			outcomes[i] = c.outcome(&m)
		}
	}
	return outcomes, nil
}

// A rechecker keeps the recheck of a running job fresh. Checks that take long are repeated less often, which bounds their cost.
type rechecker struct {
	current        *recheck
	last           cursor // of the messages that current covers
	expires        time.Time
	lasts          time.Duration // how long the last check was valid
	history        *flows.History
	historyExpires time.Time
}

const (
	minRecheckAge = time.Second
	minHistoryAge = 5 * time.Second
)

// ensure returns a fresh recheck for the next batch of a job's remaining messages, or nil if the job needs none.
func (r *rechecker) ensure(ctx context.Context, s *Sources, j *Job, remaining []trail.Message) (*recheck, error) {
	if j.Request.Selection.By != SelectUnfollowed {
		return nil, nil
	}
	batch := min(len(remaining), inspect.MaxReplayBatch)
	if time.Now().Before(r.expires) && cursorOf(&remaining[batch-1]).compare(r.last) <= 0 {
		return r.current, nil
	}
	if began := time.Now(); !began.Before(r.historyExpires) {
		h, err := s.history(ctx, j)
		if err != nil {
			return nil, err
		}
		r.history, r.historyExpires = h, time.Now().Add(max(minHistoryAge, 10*time.Since(began)))
	}
	due := int(max(r.lasts, minRecheckAge).Seconds() * float64(j.Request.Rate))
	covered := remaining[:min(len(remaining), batch+due)]
	c, err := s.recheck(ctx, j, r.history, covered)
	if err != nil {
		return nil, err
	}
	r.current, r.last, r.lasts = c, cursorOf(&covered[len(covered)-1]), max(minRecheckAge, 2*time.Since(c.at))
	r.expires = time.Now().Add(r.lasts)
	return c, nil
}
