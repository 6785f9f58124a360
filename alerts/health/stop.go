package health

import (
	"cmp"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// A Stop judges what stopping one node would do to the cluster.
type Stop struct {
	Node   uint64
	Nodes  []inspect.NodeHealth
	Groups []inspect.BrokerGroup
}

// Safety reports whether the node can stop now, or the first obstacle.
func (s Stop) Safety() *inspect.StopSafety {
	for i := range s.Groups {
		g := &s.Groups[i]
		switch t := s.count(g); {
		case !t.isVoter:
		case g.Leader == 0:
			return obstacle("stop-no-leader", "group", g.Name)
		case t.voters-1 < t.majority:
			return obstacle("stop-too-few-replicas", "group", g.Name)
		case len(t.full) > 0 && t.staying-len(t.full) < t.majority && !isFull(s.status(s.Node)):
			return obstacle("stop-disk-full", "group", g.Name, "node", t.full[0])
		case t.voting < t.majority:
			return obstacle("stop-loses-majority", "group", g.Name, "left", t.voting, "needed", t.majority)
		}
	}
	for _, n := range s.Nodes {
		if n.ID != s.Node && n.Status != nil && n.Status.SettlesIn > 0 {
			left := (time.Duration(n.Status.SettlesIn) * time.Millisecond).Truncate(time.Second) + time.Second
			return obstacle("stop-too-early", "node", n.Name, "left", left)
		}
	}
	return &inspect.StopSafety{Safe: true}
}

func obstacle(code string, fields ...any) *inspect.StopSafety {
	values := catalog.Values(fields...)
	return &inspect.StopSafety{Code: code, Values: values, Text: text.Text(catalog.Locale{}, code, values),
		Next: text.Text(catalog.Locale{}, code+".next", values)}
}

// OthersTakeOver reports whether clients have somewhere to move to: a broker group of which a majority keeps running.
// A replica counts even if it is behind, so that a slow moment does not cut a drain short.
func (s Stop) OthersTakeOver() bool {
	return slices.ContainsFunc(s.Groups, func(g inspect.BrokerGroup) bool {
		t := s.count(&g)
		return t.staying >= t.majority
	})
}

// NeededBy returns a broker group whose majority depends on the node, or "". A group does not count if its majority is
// lost anyway, if it has too few replicas for any wait to help, or if all of its nodes are being stopped.
func (s Stop) NeededBy() string {
	failed := s.status(s.Node).Stopped != ""
	for i := range s.Groups {
		t := s.count(&s.Groups[i])
		worksWithNode := t.isVoter && !failed && t.reachable+1 >= t.majority
		worksWithoutNode := t.voters-1 >= t.majority
		if worksWithNode && worksWithoutNode && t.voting < t.majority && t.stopping < t.reachable {
			return s.Groups[i].Name
		}
	}
	return ""
}

// A tally counts the voters of a broker group other than the node that stops.
type tally struct {
	isVoter   bool // the node that stops is a voter too
	voters    int  // including that node
	majority  int  // of all voters
	reachable int
	stopping  int // reachable, and told to stop
	staying   int // reachable, and not due to stop before the node
	voting    int // staying, and caught up

	full []string // the names of those that are staying, but cannot store new messages
}

func (s Stop) count(g *inspect.BrokerGroup) (t tally) {
	for _, m := range g.Members {
		if m.State == "learner" {
			continue
		}
		t.voters++
		n, status := s.node(m.ID), s.status(m.ID)
		if m.ID == s.Node {
			t.isVoter = true
			continue
		}
		if !n.Reachable {
			continue
		}
		t.reachable++
		if status.StoppingSince != 0 {
			t.stopping++
		}
		if s.stopsEarlier(m.ID) {
			continue
		}
		t.staying++
		if isFull(status) {
			t.full = append(t.full, n.Name)
		}
		reported := n.Status != nil || n.Outdated // the first releases report nothing, so the leader's view has to do
		if reported && status.Stopped == "" && g.CaughtUp(m.ID, slices.Contains(status.Repairing, g.Name)) {
			t.voting++
		}
	}
	t.majority = t.voters/2 + 1
	return t
}

// stopsEarlier reports whether another node was told to stop before this one. Two nodes compare the same two numbers, so
// they agree on the order whatever their clocks show, and never wait for each other.
func (s Stop) stopsEarlier(other uint64) bool {
	theirs, own := s.status(other).StoppingSince, s.status(s.Node).StoppingSince
	if theirs == 0 || own == 0 {
		return theirs != 0
	}
	return cmp.Or(cmp.Compare(theirs, own), cmp.Compare(other, s.Node)) < 0
}

func (s Stop) node(id uint64) inspect.NodeHealth {
	if i := slices.IndexFunc(s.Nodes, func(n inspect.NodeHealth) bool { return n.ID == id }); i >= 0 {
		return s.Nodes[i]
	}
	return inspect.NodeHealth{}
}

// status returns a node's status, which is empty if the node has not reported one.
func (s Stop) status(id uint64) *inspect.NodeStatus {
	return cmp.Or(s.node(id).Status, &inspect.NodeStatus{})
}

// checkStops reports the nodes that are stopping, and judges the others that run.
func (a *assessment) checkStops() {
	for i := range a.Nodes {
		switch n := &a.Nodes[i]; {
		case !n.Reachable:
		case n.Status != nil && n.Status.StoppingSince != 0:
			a.checkStopping(n.ID)
		case a.Site.IsStandby(): // its replicas do not vote, and it has no clients
			n.Stop = &inspect.StopSafety{Safe: true}
		default:
			n.Stop = Stop{n.ID, a.Nodes, a.groups}.Safety()
		}
	}
}

func (a *assessment) checkStopping(node uint64) {
	if group := (Stop{node, a.Nodes, a.groups}).NeededBy(); group != "" {
		a.add(inspect.Warning, "node-stopping-needed", node, group)
	} else {
		a.add(inspect.Notice, "node-stopping", node, "")
	}
}
