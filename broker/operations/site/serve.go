package site

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
)

// The steps that an Operator requests from a node.
const (
	stepFreeze  = "freeze" // stop writes in a broker group that the node leads
	stepThaw    = "thaw"
	stepHold    = "hold"    // stop following the primary, and reserve an epoch
	stepRelease = "release" // follow again, and reject promotions up to an epoch
	stepPromote = "promote" // enter the reserved epoch
)

const freezeTimeout = 5 * time.Second

// change is the body of a request for a step.
type change struct {
	Step    string  `json:"step"`
	From    uint64  `json:"from"` // the epoch in which the node must be
	Epoch   uint64  `json:"epoch,omitempty"`
	Group   string  `json:"brokerGroup,omitempty"`
	History History `json:"history,omitempty"`
}

var errStarting = service.Reject(service.CodeServiceNotAvailable, "the node is starting or changing its role")

// Handlers returns the part of the Agent that a broker port serves. a may be nil.
func (a *Agent) Handlers() remoting.SiteOptions {
	if a == nil {
		return remoting.SiteOptions{}
	}
	return remoting.SiteOptions{Closed: a.Closed, Replica: a.replica, Lost: handler(a, a.serveLost),
		Status: handler(a, func(q statusRequest) (any, error) { return a.report(q), nil }),
		Change: handler(a, func(c change) (any, error) { return struct{}{}, a.change(c) })}
}

func handler[Q any](a *Agent, serve func(Q) (any, error)) remoting.NodeHandler {
	return func(body []byte, _ string) (any, *service.Error) {
		a.mu.Lock()
		ready := a.started.Load() && !a.supersededLocked()
		a.mu.Unlock()
		if !ready {
			return nil, errStarting
		}
		var q Q
		if err := json.Unmarshal(body, &q); err != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "invalid request body: %v", err)
		}
		out, err := serve(q)
		if err != nil {
			return nil, service.Reject(service.CodeSystemError, "%v", err)
		}
		return out, nil
	}
}

func (a *Agent) replica(group string, epoch uint64) (*shard.Shard, *service.Error) {
	if !a.started.Load() || epoch != a.self.Epoch {
		return nil, errStarting
	}
	for _, r := range a.o.Replicas() {
		if r.Name == group {
			return r.Shard, nil
		}
	}
	return nil, service.Reject(service.CodeInvalidParameter, "this node has no broker group %.127q", group)
}

var errOvertaken = errors.New("another switch, promotion or cancellation has intervened")

func (a *Agent) change(c change) error {
	if c.Step == stepFreeze || c.Step == stepThaw {
		s, rejected := a.replica(c.Group, c.From)
		if rejected != nil {
			return rejected
		}
		ctx, cancel := context.WithTimeout(context.Background(), freezeTimeout)
		defer cancel()
		return s.Freeze(ctx, c.Step == stepFreeze)
	}
	a.extending.Lock()
	defer a.extending.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.Standby() || a.supersededLocked() || c.From != a.self.Epoch {
		return errOvertaken
	}
	switch p := c.History.Latest(); c.Step {
	case stepHold, stepRelease:
		if c.Epoch <= a.state.Promised {
			return errOvertaken
		}
		return a.updateLocked(func(s *state) { s.Promised, s.Held = c.Epoch, c.Step == stepHold })
	case stepPromote:
		if !a.state.Held || p.Epoch != a.state.Promised || !strings.EqualFold(p.Site, a.self.Site) {
			return errOvertaken
		}
		return a.adoptLocked(c.History)
	}
	return fmt.Errorf("unknown step %.40q", c.Step)
}
