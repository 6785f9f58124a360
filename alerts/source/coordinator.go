package source

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

const (
	// coordinatorTakeoverDelay is how long the meta group must be leaderless before another node becomes the alert
	// coordinator. It is longer than an election.
	coordinatorTakeoverDelay = 15 * time.Second
	alertSyncTimeout         = 5 * time.Second

	alertsCall peer.Call[*alertSyncRequest, []byte] = wire.NodeAlerts
)

// Coordinator implements engine.Source. The alert coordinator is the leader of the meta group. If that
// group stays leaderless, the reachable node with the lowest ID takes over, so that the outage is
// still reported.
func (a *Source) Coordinator() (coordinator string, own bool) {
	if a.Groups.Net == nil || a.Groups.LeadsMeta() {
		a.leaderlessSince = time.Time{}
		return a.Groups.Name, true
	}
	if lead := a.Groups.Leader(a.Groups.Meta()); lead != 0 && lead != a.Groups.Self {
		a.leaderlessSince = time.Time{}
		return a.Groups.NodeName(lead), false
	}
	if a.leaderlessSince.IsZero() {
		a.leaderlessSince = time.Now()
	}
	if time.Since(a.leaderlessSince) < coordinatorTakeoverDelay {
		return "", false
	}
	for _, id := range a.Groups.IDs() {
		if id == a.Groups.Self {
			return a.Groups.Name, true
		}
		if a.Groups.Net.Connected(id) {
			return a.Groups.NodeName(id), false
		}
	}
	return "", false
}

// alertSyncRequest is the request that each node periodically sends to the alert coordinator. It includes the node's
// report once per Interval.
type alertSyncRequest struct {
	Node *engine.Node   `json:"node,omitempty"`
	Act  *engine.Action `json:"act,omitempty"`
	Past string         `json:"past,omitempty"` // see engine.Runner.Copy
	// Replay, if set, requests an engine.Replay of the rule instead of the alert state.
	Replay *policy.Rule `json:"replay,omitempty"`
}

// Copy implements engine.Source. It sends act, if not nil, to the alert coordinator and returns the coordinator's
// alert state.
func (a *Source) Copy(_ context.Context, act *engine.Action, past string) ([]byte, error) {
	coordinator, _ := a.Coordinator()
	t := alertSyncRequest{Act: act, Past: past}
	if time.Since(a.lastSent) >= Interval {
		f := a.ownReport()
		t.Node = &f
	}
	body, err := a.request(coordinator, &t)
	if err == nil && t.Node != nil {
		a.lastSent = t.Node.At
	}
	return body, err
}

// request sends t to the alert coordinator, and returns the body of its response.
func (a *Source) request(coordinator string, t *alertSyncRequest) ([]byte, error) {
	i := slices.IndexFunc(a.Groups.Nodes,
		func(p groups.Node) bool { return p.Name == coordinator })
	if i < 0 {
		return nil, errors.New("the cluster has no alert coordinator at the moment")
	}
	var body []byte
	var err error
	meta := a.Groups.Meta()
	if addr := a.Groups.Addr(meta.Name, a.Groups.Nodes[i].ID); t.Act == nil {
		body, err = alertsCall.Pooled(&meta.Pool, addr, alertSyncTimeout, t)
	} else { // an action is not safe to repeat
		body, err = alertsCall.Once(addr, alertSyncTimeout, t)
	}
	if peer.Rejected(err) {
		return nil, engine.ParseError(peer.Forwarded(err).Text)
	}
	if err != nil {
		return nil, fmt.Errorf("the alert coordinator, %s, is not responding: %w", coordinator, err)
	}
	return body, nil
}

// Serve handles the request that another node sends in Copy.
func (a *Source) Serve(body []byte) ([]byte, *service.Error) {
	if a.Runner() == nil {
		return nil, service.Reject(service.CodeServiceNotAvailable,
			"%s is not evaluating alerts: it is starting, or alerts.enabled is false", a.Groups.Name)
	}
	var t alertSyncRequest
	if err := json.Unmarshal(body, &t); err != nil {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid request body: %v", err)
	}
	if t.Replay != nil {
		return a.handleReplay(t.Replay)
	}
	if t.Node != nil && !a.storeReport(t.Node) {
		return nil, service.Reject(service.CodeInvalidParameter, "%.64q is not another node of this cluster", t.Node.Name)
	}
	r := a.runner.Load()
	if t.Act != nil {
		ctx, cancel := context.WithTimeout(context.Background(), alertSyncTimeout)
		defer cancel()
		if err := r.Do(ctx, t.Act); err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "%v", err)
		}
	}
	b, err := r.Copy(t.Past)
	if err != nil {
		return nil, service.Reject(service.CodeSystemError, "%v", err)
	}
	return b, nil
}

// storeReport stores another node's report. It returns false if the sender is not another node of this cluster.
func (a *Source) storeReport(one *engine.Node) bool {
	if !slices.ContainsFunc(a.Groups.Others(), func(p groups.Node) bool { return p.Name == one.Name }) {
		return false
	}
	one.At = time.Now() // do not trust the sender's clock
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reports[one.Name] = *one
	return true
}
