package site

import (
	"errors"
	"fmt"
	"strings"
)

// The steps that an Operator requests from a node.
const (
	stepFreeze  = "freeze" // stop writes in a broker group that the node leads
	stepThaw    = "thaw"
	stepHold    = "hold"    // stop following the primary, and reserve an epoch
	stepRelease = "release" // follow again, and reject promotions up to an epoch
	stepPromote = "promote" // enter the reserved epoch
)

// Change is the body of a request for a step.
type Change struct {
	Step    string  `json:"step"`
	From    uint64  `json:"from"` // the epoch in which the node must be
	Epoch   uint64  `json:"epoch,omitempty"`
	Group   string  `json:"brokerGroup,omitempty"`
	History History `json:"history,omitempty"`
}

// Freezes returns the argument for shard.Shard.Freeze, or false for ok if the step is one for Role.Step.
func (c *Change) Freezes() (on, ok bool) {
	return c.Step == stepFreeze, c.Step == stepFreeze || c.Step == stepThaw
}

var errOvertaken = errors.New("another switch, promotion or cancellation has intervened")

// Step holds, releases or promotes a standby's node. No mirror may be appending entries during the call.
func (r *Role) Step(c Change) error {
	if !r.Standby() || r.superseded() || c.From != r.self.Epoch {
		return errOvertaken
	}
	switch p := c.History.Latest(); c.Step {
	case stepHold, stepRelease:
		if c.Epoch <= r.state.Promised {
			return errOvertaken
		}
		return r.update(func(s *state) { s.Promised, s.Held = c.Epoch, c.Step == stepHold })
	case stepPromote:
		if !r.state.Held || p.Epoch != r.state.Promised || !strings.EqualFold(p.Site, r.self.Site) {
			return errOvertaken
		}
		return r.adopt(c.History)
	}
	return fmt.Errorf("unknown step %.40q", c.Step)
}
