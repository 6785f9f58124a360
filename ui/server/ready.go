package server

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// healthz reports that the process is alive, and readyz that the broker can serve clients. Neither
// depends on the trail, because the broker works without it.
func healthz(c echo.Context) error { return c.String(http.StatusOK, "ok\n") }

func (s *Server) readyz(c echo.Context) error {
	if asksFor(c, "safeToStop") {
		return safeToStop(c, s.ownHealth().Stop)
	}
	n := s.o.Broker.InspectNode()
	if n.Stopped != "" {
		return c.String(http.StatusServiceUnavailable, "the broker stopped: "+n.Stopped+"\n")
	}
	// A load balancer asks with "external". It should keep the nodes that can serve the most broker groups.
	external := asksFor(c, "external")
	if external && !s.o.External {
		return c.String(http.StatusServiceUnavailable, "the external listener is not open\n")
	}
	if n.Site.IsStandby() { // it must stay reachable when the primary is lost
		return c.String(http.StatusOK, "standby\n")
	}
	// A node keeps its clients while no other is better, because it still serves them. Only monitoring always hears that it cannot store.
	fitness, steers := inspect.FitnessOf(n.Unfit), external || asksFor(c, "caughtUp")
	if fitness == inspect.CannotStore && !steers || fitness != inspect.Fit && inspect.AnyFitter(s.alternatives(c), fitness) {
		return c.String(http.StatusServiceUnavailable, "this node cannot work properly ("+n.Unfit+"); see contrail cluster status\n")
	}
	if external && s.o.ExternalFull != nil && s.o.ExternalFull() && slices.ContainsFunc(s.alternatives(c), isFit) {
		return c.String(http.StatusServiceUnavailable, "this node has no room for more external clients\n")
	}
	for _, g := range n.Groups { // a follower is ready too, because it forwards requests to the leader
		if g.Elsewhere { // restarting this node would neither help that group nor harm it
			continue
		}
		if g.Leader == 0 && !external {
			return c.String(http.StatusServiceUnavailable, "broker group "+g.Name+" has no leader\n")
		}
		if asksFor(c, "caughtUp") && !g.CaughtUp(g.Member, g.Repairing) {
			return c.String(http.StatusServiceUnavailable,
				"this node is behind the leader of broker group "+g.Name+"\n")
		}
	}
	if len(n.Groups) > 0 && !slices.ContainsFunc(n.Groups, func(g inspect.BrokerGroup) bool { return g.Leader != 0 }) {
		return c.String(http.StatusServiceUnavailable, "this node cannot reach any leader\n")
	}
	if external && s.o.Cluster != nil {
		if name := betterConnected(n.Groups, s.o.Cluster.Cluster); name != "" {
			return c.String(http.StatusServiceUnavailable, "this node reaches fewer leaders than "+name+"\n")
		}
	}
	if s.o.Unready != nil {
		if why := s.o.Unready(); why != "" {
			return c.String(http.StatusServiceUnavailable, why+"\n")
		}
	}
	return c.String(http.StatusOK, "ready\n")
}

// alternatives returns the other nodes, without those that are known to fail the request's checks.
func (s *Server) alternatives(request echo.Context) []inspect.NodeHealth {
	external, caughtUp := asksFor(request, "external"), asksFor(request, "caughtUp")
	if s.o.Cluster == nil {
		return nil
	}
	c := s.o.Cluster.Cluster()
	if standalone := c.Node == 0; standalone || c.Health == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(c.Health.Nodes), func(n inspect.NodeHealth) bool {
		if n.ID == c.Node || n.Status == nil {
			return true
		}
		return external && n.Status.ExternalLeaders == 0 || caughtUp && isBehind(n, c.Groups)
	})
}

func isBehind(n inspect.NodeHealth, groups []inspect.BrokerGroup) bool {
	return slices.ContainsFunc(groups, func(g inspect.BrokerGroup) bool {
		return g.HasReplicaOn(n.ID) && !g.CaughtUp(n.ID, slices.Contains(n.Status.Repairing, g.Name))
	})
}

func isFit(n inspect.NodeHealth) bool { return n.Status != nil && n.Status.Fitness() == inspect.Fit }

// safeToStop responds with success if this node can stop now. Unlike the other checks, it depends on the other nodes, so
// it is for scripts: a load balancer that used it would drop all nodes when one is down.
func safeToStop(c echo.Context, stop *inspect.StopSafety) error {
	switch {
	case stop == nil:
		return c.String(http.StatusServiceUnavailable, "this node is starting or stopping\n")
	case !stop.Safe:
		return c.String(http.StatusServiceUnavailable, stop.Text+" "+stop.Next+"\n")
	}
	return c.String(http.StatusOK, "safe to stop\n")
}

// ownHealth returns this node's entry in the cluster's status. It is empty while the node starts.
func (s *Server) ownHealth() (own inspect.NodeHealth) {
	if s.o.Cluster == nil {
		return own
	}
	c := s.o.Cluster.Cluster()
	if c.Health == nil {
		return own
	}
	for _, n := range c.Health.Nodes {
		if standalone := c.Node == 0; standalone || n.ID == c.Node {
			return n
		}
	}
	return own
}

// asksFor reports whether the request names a check. A check that was ignored for its spelling would approve too much.
func asksFor(c echo.Context, check string) bool {
	for name := range c.QueryParams() {
		if strings.EqualFold(wordSeparators.Replace(name), check) {
			return true
		}
	}
	return false
}

var wordSeparators = strings.NewReplacer("-", "", "_", "")

// leaderNewsDelay is how much later than this node another one may notice that a leader has failed. A node without
// a replica trusts the leader's last report for 5 seconds.
const leaderNewsDelay = 6 * time.Second

// betterConnected returns the name of a node that knows more leaders than this one, or "". The nodes that know the most
// leaders find none, so a broker group that has no leader at all does not take every node out of service.
func betterConnected(groups []inspect.BrokerGroup, cluster func() inspect.Cluster) string {
	known, lostAt := 0, int64(0)
	for _, g := range groups {
		if g.Leader != 0 {
			known++
		}
		lostAt = max(lostAt, g.NoLeaderSince)
	}
	if known == len(groups) {
		return ""
	}
	health := cluster().Health
	if health == nil {
		return ""
	}
	for _, n := range health.Nodes {
		if s := n.Status; isFit(n) && s.ExternalLeaders > known && n.ReportedAt > lostAt+leaderNewsDelay.Milliseconds() {
			return n.Name
		}
	}
	return ""
}
