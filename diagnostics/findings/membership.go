package findings

import (
	"slices"
	"time"

	"github.com/contrailmq/contrail/diagnostics/signals"
)

// A consumer that leaves within shortSession of joining has probably crashed. Such sessions are remembered for
// sessionsKept.
const (
	shortSession = 2 * time.Minute
	sessionsKept = 5 * time.Minute
	maxSessions  = 32
)

// A session is the time during which a short-lived consumer was online, in microseconds.
type session struct {
	id, host     string
	joined, left int64
}

// updateMembership applies a bucket's events to a consumer, and reports whether it is online. Each node records the
// consumer's join and departure separately, not always in the same bucket.
func (g *group) updateMembership(c *consumer, n *signals.Consumer) (online bool) {
	g.sessions = slices.DeleteFunc(g.sessions, func(l session) bool { return g.now-l.left > sessionsKept.Microseconds() })
	isNew := len(c.buckets) == 0 && !c.judged
	if n.Joined > 0 && (isNew || n.Left > 0 && n.Left < n.Joined) {
		if !isNew {
			g.depart(c, n.Left)
		}
		*c = consumer{Identity: c.Identity, joined: n.Joined, active: c.active, seen: g.now}
	}
	if n.Left == 0 || n.Left < n.Joined {
		// The last commit of a consumer that has left may be recorded after its departure.
		return !isNew || n.Joined > 0 || n.Delivered+n.InFlight > 0
	}
	if !isNew || n.Joined > 0 {
		g.depart(c, n.Left)
	}
	return false
}

func (g *group) depart(c *consumer, at int64) {
	g.lastLeft = max(g.lastLeft, at)
	if c.joined > 0 && at-c.joined < shortSession.Microseconds() && len(g.buckets) > 0 {
		g.sessions = append(g.sessions[max(0, len(g.sessions)+1-maxSessions):], session{c.ID, signals.HostOf(c.Addr), c.joined, at})
	}
}

// findRestarts finds a host on which one short-lived consumer follows another. This excludes rollouts, whose departing
// consumers were online for a long time, and rollbacks, whose consumers were online simultaneously.
func (g *group) findRestarts() *Finding {
	var best []session
	for i, first := range g.sessions {
		chain := []session{first}
		for _, l := range g.sessions[i+1:] {
			if l.host == first.host && l.joined >= chain[len(chain)-1].left {
				chain = append(chain, l)
			}
		}
		if len(chain) > len(best) {
			best = chain
		}
	}
	if len(best) < 2 {
		return nil
	}
	first, last := best[0], best[len(best)-1]
	period := (last.left - first.left) / int64(len(best)-1)
	if g.now-last.left > max(2*period, window*stepMicros) {
		return nil
	}
	f := g.finding(ConsumerRestarts, Major, first.joined)
	if len(best) == 2 { // it may have been deployed twice
		f.Severity = Warning
	}
	f.Consumers = []string{last.id}
	f.set("host", last.host, "consumer", last.id, "period", duration(float64(period/1e6)))
	f.addEvidence("short-lives", groupPage(g.name, queuesTab), "lives", len(best), "life",
		time.Duration(last.left-last.joined)*time.Microsecond)
	return f.setNext("inspect-restarts", groupPage(g.name, membersTab))
}

// findOffline reports a group whose last consumer left while it has a backlog.
func (g *group) findOffline() *Finding {
	empty := g.buckets.run(func(b *groupBucket) bool { return b.online == 0 })
	if len(g.consumers) > 0 || g.lastLeft == 0 || g.now-g.lastLeft < window*stepMicros || empty < window ||
		g.buckets.now().backlog == 0 {
		return nil
	}
	return offlineFinding(g.finding(NoConsumers, Critical, g.lastLeft))
}

func offlineFinding(f *Finding) *Finding {
	group := f.Groups[0]
	return f.addEvidence("backlog-waits", groupPage(group, queuesTab)).setNext("start-consumers", groupPage(group, membersTab))
}

// unlikeFor is how long a consumer is reported as unlike the others after it joined.
const unlikeFor = 30 * time.Minute

// findOutlier finds a consumer that was added to an established group and differs from all the others in network,
// language or version. It ignores a consumer that joined around the time another one left, because that is a rollout.
func (g *group) findOutlier() *Finding {
	attributes := []struct {
		name string
		of   func(*consumer) string
	}{
		{"network", (*consumer).network},
		{"language", func(c *consumer) string { return c.Language + " (" + c.Protocol + ")" }},
		{"version", (*consumer).version},
	}
	for _, c := range g.consumers {
		if c.joined == 0 || c.Protocol == "" || g.now-c.joined < (longWindow-1)*stepMicros || c.judged &&
			c.unlike == "" {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(g.consumers), func(o *consumer) bool {
			return o.Protocol == "" || o.joined > c.joined-longWindow*stepMicros
		})
		c.judged, c.unlike = true, ""
		if len(others) == 0 || g.lastLeft > c.joined-longWindow*stepMicros ||
			g.now-c.joined > unlikeFor.Microseconds() {
			continue
		}
		for _, a := range attributes {
			usual := a.of(others[0])
			if a.of(c) == usual || slices.ContainsFunc(others, func(o *consumer) bool { return a.of(o) != usual }) {
				continue
			}
			c.unlike = a.name
			f := g.finding(ConsumerUnlike, Warning, c.joined, c)
			f.addEvidence("differs-in-"+a.name, groupPage(g.name, membersTab), "value", a.of(c), "usualValue", usual)
			return f.setNext("check-newcomer", groupPage(g.name, membersTab))
		}
	}
	return nil
}
