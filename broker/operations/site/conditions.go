package site

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// This file holds the conditions under which an Operator takes each step. They read only the survey, and return nil if they hold.

const maxSwitchLag = 10 * time.Second // a switch would stop writes for about as long as the standby is behind

func (s *Survey) lag() time.Duration { return time.Duration(s.LagMillis) * time.Millisecond }

// held returns the standby's nodes that have stopped following.
func (s *Survey) held() Nodes { return s.at(s.Standby).where(func(n *Node) bool { return n.Held }) }

// lateHolds returns the nodes that a later attempt has held, and that ignore the latest promotion until they are released.
func (s *Survey) lateHolds(force bool) (Nodes, error) {
	late := s.Nodes.where(func(n *Node) bool { return n.Held && n.Epoch < s.Epoch() && n.Promised > s.Epoch() })
	if len(late) > 0 && !force && !s.Nodes.where(func(n *Node) bool { return n.Site == s.Primary }).allMembers() {
		return nil, fmt.Errorf("a later attempt may have promoted a node that does not respond; start it, or make sure "+
			"that it never returns and run `contrail site promote %s --yes --force`:%s", s.Primary, s.failures(s.Primary))
	}
	return late, nil
}

// checkTarget checks that site is the standby, and that enough of it responds.
func (s *Survey) checkTarget(site string) error {
	switch {
	case !strings.EqualFold(site, s.Standby):
		return fmt.Errorf("unknown site %q: the primary is %q and the standby is %q", site, s.Primary, s.Standby)
	case !s.Promotable():
		return fmt.Errorf("a majority of the nodes of site %s (site.members) must respond; nothing was changed:%s", s.Standby,
			s.failures(s.Standby))
	}
	return nil
}

// checkSwitch checks that a switch may start, or continue.
func (s *Survey) checkSwitch() error {
	switch held := len(s.held()) > 0; {
	case !s.Serving():
		return fmt.Errorf("a switch needs a leader for every broker group at site %s; if that site is lost, use "+
			"`contrail site promote %s`%s", s.Primary, s.Standby, s.failures(s.Primary))
	case held && len(s.frozen()) == 0:
		return errors.New("a forced promotion was interrupted; run `contrail site cancel` first")
	case s.CompleteUntil == 0:
		return fmt.Errorf("site %s does not have every broker group yet; nothing was changed%s", s.Standby, s.failures(s.Standby))
	case s.lag() > maxSwitchLag && !held:
		return fmt.Errorf("site %s is %v behind, and the limit for a switch is %v; nothing was changed%s", s.Standby,
			s.lag().Round(time.Second), maxSwitchLag, s.failures(s.Standby))
	}
	return nil
}

// drained returns nil if the primary is frozen and the standby has all of its entries.
func (s *Survey) drained() error {
	primary := s.at(s.Primary)
	if !s.Serving() || len(s.frozen()) < len(primary.groups()) {
		return fmt.Errorf("site %s has not confirmed that it rejects writes%s", s.Primary, s.failures(s.Primary))
	}
	for _, name := range primary.groups() {
		end := primary.leader(name).Group(name).End
		// A held node no longer receives the empty entries of new leaders.
		if len(s.at(s.Standby).where(func(n *Node) bool {
			g := n.Group(name)
			return g.Frozen && (n.Held && g.Micros >= end.Micros || g.Index >= end.Index && g.Term == end.Term)
		})) == 0 {
			return fmt.Errorf("site %s does not have entry %d of %s%s", s.Standby, end.Index, name, s.failures(s.Standby))
		}
	}
	return nil
}

// checkPromote checks that a forced promotion may start. checkTarget must hold.
func (s *Survey) checkPromote(force bool) error {
	switch {
	case s.at(s.Primary).majority() && !force:
		return fmt.Errorf("most nodes of site %s respond, so try `contrail site switch %s`, which loses nothing; add --force to promote anyway",
			s.Primary, s.Standby)
	case s.at(s.Standby)[0].Origin == 0 || s.CompleteUntil == 0 && !force:
		return fmt.Errorf("site %s has not copied every broker group yet; nothing was changed. --force starts such a group "+
			"empty%s", s.Standby, s.failures(s.Standby))
	}
	return nil
}

// agree checks that a majority of the nodes is held for p, and has the longest logs of those that are, which must reach needed.
// It sets p.Ends and p.CompleteUntil, and returns the held nodes.
func (s *Survey) agree(p *Promotion, nodes Nodes, needed map[string]shard.End) (held Nodes, _ error) {
	if held = nodes.where(func(n *Node) bool { return n.Held && n.Promised == p.Epoch }); !held.majority() {
		return nil, fmt.Errorf("%w, or nodes have failed%s", errOvertaken, s.failures(p.Site))
	}
	p.Ends, p.CompleteUntil = held.front()
	for name, end := range p.Ends {
		if end.Index < needed[name].Index || !held.where(func(n *Node) bool { return n.Group(name).End == end }).majority() {
			return nil, fmt.Errorf("too few nodes of site %s have the last entry of %s%s", p.Site, name, s.failures(p.Site))
		}
	}
	return held, nil
}

// checkCancel checks that no node can have been promoted, which needs a majority to be held.
func (s *Survey) checkCancel(force bool) error {
	standby := s.at(s.Standby)
	if free := standby.where(func(n *Node) bool { return !n.Held }); !force && !free.majority() && !standby.allMembers() {
		return fmt.Errorf("a node of site %s that does not respond may already be promoted, and would then take over when it "+
			"returns; finish the switch, or add --force:%s", s.Standby, s.failures(s.Standby))
	}
	return nil
}
