package change

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
)

const (
	electionTime       = 4 * time.Second // how long a group with a majority can be without a leader
	examineTimeout     = 2*StepTimeout + trailTimeout
	maxListedObstacles = 10 // in the text of a rejection
)

// Handle serves a change that an operator or another node has sent. A rejection can have a body too.
func (e *Executor) Handle(ctx context.Context, c inspect.ClusterChange) ([]byte, *service.Error) {
	switch {
	case c.Kind == inspect.PlanOf:
		return e.store.Current().Encode(), nil
	case c.Kind == inspect.Offer:
		addr, err := e.offer(c)
		if err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "%v", err)
		}
		return []byte(addr), nil
	case c.Kind == inspect.Examine:
		return encoded(e.examine(ctx, c))
	case c.Relayed && c.DryRun:
		return nil, nil
	case c.Relayed:
		return nil, e.submit(ctx, c)
	}
	return encoded(e.Request(ctx, c))
}

func encoded[T any](v T, rejected *service.Error) ([]byte, *service.Error) {
	body, _ := json.Marshal(v) // strings always encode
	return body, rejected
}

// Request checks an operator's change, and returns once it is committed. It waits for elections, and starts over if the topology has
// changed since the checks. A commit without a response may still take effect, so every later failure reports an unknown outcome.
func (e *Executor) Request(ctx context.Context, c inspect.ClusterChange) (result inspect.ChangeResult, rejected *service.Error) {
	start := e.host.Now()
	ledAt := start     // when the meta group was last known to have a leader
	mayCommit := false // an attempt has had an unknown outcome
	defer func() {
		if rejected != nil && mayCommit {
			rejected = service.Reject(rejected.Code, "%s the change may or may not take effect; repeat the command to find out: %s",
				service.OutcomeUnknown, strings.TrimPrefix(rejected.Text, service.OutcomeUnknown+" "))
		}
	}()
	for ; ; e.host.Sleep(ctx, meta.RetryInterval) {
		d, err := e.check(ctx, c)
		if err != nil {
			return inspect.ChangeResult{}, service.Reject(service.CodeInvalidParameter, "%v", err)
		}
		result = inspect.ChangeResult{Obstacles: e.described(d.Obstacles), Discards: e.described(d.Step.Change.Discards)}
		mayLearnMore := slices.ContainsFunc(slices.Concat(result.Obstacles, result.Discards), unanswered)
		switch {
		case mayLearnMore && ctx.Err() == nil && e.host.Now().Sub(start) < electionTime:
			continue
		case len(result.Obstacles) > 0:
			return result, refusal(c, result.Obstacles)
		case c.DryRun:
			return result, nil
		}
		rejected = e.submit(ctx, d.Step.Change)
		if rejected == nil {
			if c.Kind == inspect.RemoveGroup {
				result = e.asCommitted(ctx, c.Group, result)
			}
			return result, nil
		}
		if strings.HasPrefix(rejected.Text, service.OutcomeUnknown) {
			mayCommit = true
		}
		if isTemporary := rejected.Code == service.CodeServiceNotAvailable; !isTemporary {
			return result, rejected
		}
		// An outage counts from its own start, so that a command fails at once if the majority has long been lost. A replica
		// that has had no leader since it started does not know that time.
		now, state := e.host.Now(), e.meta().State()
		if state.Leader != 0 {
			ledAt = now
		} else if state.NoLeaderSince != 0 {
			ledAt = time.UnixMilli(state.NoLeaderSince)
		}
		if unled := now.Sub(ledAt); unled > electionTime {
			return result, service.Reject(service.CodeServiceNotAvailable, "broker group %s, which stores this change, has had no "+
				"leader for %v, because this node cannot reach a majority of its replicas", state.Name, unled.Round(time.Second))
		}
		if ctx.Err() != nil || now.Sub(start) > meta.ChangeTimeout {
			return result, rejected
		}
	}
}

// unanswered reports whether an obstacle only means that a group or a node has not responded, as happens during an election.
func unanswered(o inspect.Obstacle) bool {
	return o.Code == plan.NoLeader || o.Code == plan.NoAnswer || o.Code == plan.TopicsUnknown
}

// asCommitted returns the result of the removal that the topology has, which may be another request's.
func (e *Executor) asCommitted(ctx context.Context, group string, own inspect.ChangeResult) inspect.ChangeResult {
	e.refresh(ctx)
	if p := e.store.Current(); p.LastDiscard != nil && p.LastDiscard.Group == group {
		own.Discards = e.described(plan.Discarded(p, group))
	}
	return own
}

// refresh adopts the topology of the meta group's leader, so that a command is judged by the effect of the one before it.
func (e *Executor) refresh(ctx context.Context) {
	if leader := e.meta().State().Leader; leader != 0 && leader != e.Layout.Self {
		e.fetch(ctx, leader)
	} else if p, err := storedIn(e.meta().Service()); err == nil { // learnTopology logs the error
		e.adopt(p)
	}
}

// check takes the steps of a request up to its commit. It returns an error if the request is invalid.
func (e *Executor) check(ctx context.Context, c inspect.ClusterChange) (plan.Decision, error) {
	c.IfVersion, c.Discards, c.Removal, c.Remains = 0, nil, nil, nil // these are the planner's to set
	goal := plan.Request{Change: c}
	if c.Kind == inspect.RetireGroup || c.Kind == inspect.RemoveGroup {
		e.refresh(ctx)
		if err := plan.Check(e.Observe(), c); err != nil {
			return plan.Decision{}, err
		}
		goal.Objections = ask(e.Features, &inspect.Removal{Group: c.Group, Now: e.host.Now()})
	}
	_, isRetired := e.store.Current().Retired[c.Group]
	movesKeys := c.Kind == inspect.RetireGroup && !isRetired || c.Kind == inspect.UnretireGroup && isRetired
	if movesKeys && !c.Force && e.MovedKeys != nil {
		goal.Objections = append(goal.Objections, plan.Bounded(e.MovedKeys(c.Group))...)
	}
	for {
		switch d := plan.Next(e.Observe(), goal); d.Step.Action {
		case plan.Survey:
			goal.Topics = e.survey(ctx)
		case plan.Examine:
			goal.Examined = e.haveExamined(ctx, d.Step)
		default:
			return d, nil
		}
	}
}

func (e *Executor) survey(ctx context.Context) map[string][]inspect.Topic {
	all := map[string][]inspect.Topic{}
	for _, r := range e.host.Replicas() {
		if topics, err := r.Topics(ctx); err == nil {
			all[r.Name()] = topics
		}
	}
	return all
}

func (e *Executor) haveExamined(ctx context.Context, step plan.Step) *plan.Examination {
	x := &plan.Examination{Asked: step.Change}
	body, rejected := e.host.Send(ctx, step.To, examineTimeout, step.Change)
	if rejected != nil {
		x.Failure = rejected.Text
	} else if err := json.Unmarshal(body, x); err != nil {
		x.Failure = err.Error()
	}
	return x
}

// described returns a copy of a list with its texts.
func (e *Executor) described(all []inspect.Obstacle) []inspect.Obstacle {
	all = slices.Clone(all)
	for i := range all {
		e.Describe(&all[i])
	}
	return all
}

func refusal(c inspect.ClusterChange, obstacles []inspect.Obstacle) *service.Error {
	var lines []string
	for _, o := range obstacles[:min(len(obstacles), maxListedObstacles)] {
		lines = append(lines, o.Text+" "+o.Next)
	}
	if more := len(obstacles) - len(lines); more > 0 {
		lines = append(lines, fmt.Sprint("and ", more, " more, which --output json lists"))
	}
	head := "nothing was changed"
	if obstacles[0].Effect != inspect.Blocks {
		head = "broker group " + c.Group + " is still needed"
	}
	return service.Reject(service.CodeInvalidParameter, "%s:\n  %s", head, strings.Join(lines, "\n  "))
}
