package simulation

import (
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

// With FocusCluster, a run has several broker groups on up to eight servers. Each server runs the real change.Executor. Operators add,
// retire and remove groups, drain and replace servers, and back up and restore, while servers crash or are cut off. The checks are those
// of clusterLedger.

const (
	metaGroup     = "a"
	clusterSkew   = 100 * milli // the most by which a server's clock is off
	repairTimeout = 90 * second
)

var (
	configuredGroups = []string{metaGroup, "b"}
	founders         = []uint64{1, 2, 3}
	// The waits are short, so that a run has time for several removals, and so that a delayed request can outlast a freeze.
	clusterTimes = plan.Times{Quiet: 2 * time.Second, Freeze: 2 * time.Second, Settled: 2 * time.Second}
)

// cluster is the state of a run with several broker groups.
type cluster struct {
	w       *world
	servers []*server
	ledger  *clusterLedger
	clients *clusterClients
	backups *clusterBackups

	// losesServers is set if servers are lost for good. Groups then keep three replicas, so that each loss leaves a majority.
	losesServers bool
	dies         float64 // percent chance that a server dies before or after a step of its executor
	trap         *trap   // nil unless a replacement is about to be lost
	used         int     // how many servers have been started
	added        int     // how many names of broker groups have been taken
}

func (w *world) runCluster() {
	c := &cluster{w: w, losesServers: w.chance(65), dies: []float64{0, 2, 6}[w.rng.IntN(3)], used: voters}
	w.mix = mix{odd: -1, limits: shard.Retention{Age: shard.DefaultAge, Letters: lettersFor}}
	w.net.init(w)
	c.ledger, c.backups = newClusterLedger(c), newClusterBackups(c)
	for id := range membersMax {
		c.addServer(id)
	}
	for _, s := range c.servers[:voters] {
		s.boot()
	}
	c.clients = newClusterClients(c)
	if w.chance(80) {
		c.scheduleFaults(w.between(2*second, 8*second))
	}
	c.operate()
	if w.chance(30) && c.backups.restoreCluster() {
		c.operate()
	}
	c.finish()
}

// operate lets the operators work side by side. Their last commands may still be under way afterward.
func (c *cluster) operate() {
	w := c.w
	end := w.now + w.between(15*second, 45*second)
	for _, episode := range []func(*process){c.changeServers, c.changeGroups, c.backups.backUpOrRestore} {
		w.spawn(func() bool { return w.now < end }, never, func(p *process) {
			for {
				p.sleep(w.between(500*milli, 3*second))
				episode(p)
			}
		})
	}
	w.run(end, never)
}

// scheduleFaults injects faults of single servers and of the network, at most the given time apart.
func (c *cluster) scheduleFaults(longest int64) {
	w := c.w
	w.after(w.between(100*milli, longest), func() {
		if w.calm {
			return
		}
		if s := c.someServer(); s != nil {
			faults := []func(*member){w.kill, w.powerLoss, w.isolate, w.oneWay, w.lossy, s.pause, s.crashInside, s.breakDown}
			faults[w.rng.IntN(len(faults))](s.member)
		}
		c.scheduleFaults(longest)
	})
}

// someServer returns a random server that runs, or nil.
func (c *cluster) someServer() *server {
	running := slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return !s.up || s.paused })
	if len(running) == 0 {
		return nil
	}
	return running[c.w.rng.IntN(len(running))]
}

func (c *cluster) server(id uint64) *server { return c.servers[id-1] }

// leader returns the replica that leads a broker group in the highest term, or nil.
func (c *cluster) leader(group string) (found *groupReplica) {
	for _, s := range c.servers {
		if r := s.opened(group); r != nil && r.leads() && (found == nil || r.shard.Term() > found.shard.Term()) {
			found = r
		}
	}
	return found
}

// finish ends the faults, follows the advice of the status until nothing is stuck, and checks that no message is lost.
func (c *cluster) finish() {
	w := c.w
	if w.result.Violation != "" {
		return
	}
	c.trap = nil
	w.heal()
	for _, s := range c.servers {
		s.heal()
	}
	var pending error
	if !w.runProcess(repairTimeout, func(p *process) {
		p.sleep(maxRequestDelay)
		for pending = c.unsettled(); pending != nil; pending = c.unsettled() {
			c.followAdvice(p)
			p.sleep(second)
		}
	}) {
		w.violate("the cluster has not settled %d s after the faults ended: %v", repairTimeout/second, pending)
		return
	}
	w.stopped = true
	if !w.runProcess(drainTimeout, func(p *process) {
		p.sleep(second)
		for pending = c.ledger.undelivered(); pending != nil; pending = c.ledger.undelivered() {
			p.sleep(second)
		}
	}) {
		w.violate("%v", pending)
	}
	c.ledger.checkRemovals()
}

// unsettled returns the unfinished changes, judged by the replicas themselves.
func (c *cluster) unsettled() error {
	p := c.ledger.topology
	for _, name := range c.ledger.groups() {
		l := c.leader(name)
		if l == nil {
			return fmt.Errorf("group %s has no leader", name)
		}
		m := l.shard.Status().Members
		mustGo := func(id uint64) bool { return c.server(id).gone || p.Replacement(id) != 0 }
		switch _, drained := p.Drained[l.raft()]; {
		case len(m.Learners)+len(m.Outgoing) > 0 || slices.ContainsFunc(m.Voters, mustGo) || l.shard.RequestedMembers().Pending():
			return fmt.Errorf("group %s has the replicas %+v; drained: %v", name, m, p.Drained)
		case c.losesServers && len(m.Voters) < voters:
			return fmt.Errorf("group %s is left with the voters %v", name, m.Voters)
		case l.shard.Frozen():
			return fmt.Errorf("group %s rejects writes", name)
		case drained:
			return fmt.Errorf("group %s is led by the drained %s", name, l)
		}
	}
	for _, s := range c.servers {
		if !s.up {
			continue
		}
		state := s.executor.Observe()
		for _, change := range plan.Progress(state) {
			if change.State != inspect.Done && change.Kind != inspect.RetireGroup {
				return fmt.Errorf("%s shows %+v", s, change)
			}
		}
		if state.Topology.Version != p.Version || len(s.replicas) != len(c.ledger.groups()) {
			return fmt.Errorf("%s has version %d of %d, and %d groups", s, state.Topology.Version, p.Version, len(s.replicas))
		}
	}
	return nil
}
