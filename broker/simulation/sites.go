package simulation

import (
	"time"

	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/replica/shard"
)

// With FocusSites, a run has two sites of three nodes. It is a sequence of disasters and planned switches, while single nodes crash
// or are cut off. There is no single reference log, so the checks are those of siteLedger.

var siteNames = [2]string{"east", "west"}

const (
	siteSkew      = 200 * milli // the most by which a node's clock is off
	settleTimeout = 90 * second
	drainTimeout  = 60 * second
)

// sites is the state of a run with two sites.
type sites struct {
	w         *world
	nodes     []*node
	byAddress map[string]*node
	blocked   [2]bool // requests from this site do not reach the other
	ledger    *siteLedger
	producers *siteProducers
	groups    []*siteGroup
	delayed   []delayedStep
	expires   bool  // the log's retention is a few seconds
	unsettled error // why the sites have not settled yet
}

func (w *world) runSites() {
	s := &sites{w: w, byAddress: map[string]*node{}, ledger: newSiteLedger(w), expires: w.chance(50)}
	w.mix = mix{odd: -1, limits: shard.Retention{Age: shard.DefaultAge, Letters: lettersFor}}
	if s.expires {
		w.mix.limits.Age = time.Duration(w.between(2, 6)) * time.Second
	}
	w.net.init(w)
	s.producers = newSiteProducers(s)
	for id := range 2 * voters {
		s.addNode(id)
	}
	for _, n := range s.nodes {
		n.start()
	}
	for _, kind := range []consumerKind{pushes, seeks, broadcasts} {
		if kind == pushes || w.chance(60) {
			s.addGroup(kind)
		}
	}
	if w.chance(75) {
		s.scheduleFaults(w.between(second, 6*second))
	}
	w.runProcess(5*60*second, func(p *process) {
		p.sleep(w.between(2*second, 5*second))
		for range w.between(1, 4) {
			s.episode(p)
			p.sleep(w.between(0, 5*second))
		}
	})
	s.finish()
}

// leader returns the serving leader of a site with the highest term, or nil.
func (s *sites) leader(side int) (found *node) {
	for _, n := range s.nodes {
		if n.side == side && n.serves() && (found == nil || n.shard.Term() > found.shard.Term()) {
			found = n
		}
	}
	return found
}

// primary returns the site of the newest promotion that any node has entered.
func (s *sites) primary() int {
	newest := s.nodes[0]
	for _, n := range s.nodes {
		if n.siteEpoch > newest.siteEpoch {
			newest = n
		}
	}
	if s.ledger.histories[newest.siteEpoch].Latest().Site == siteNames[1] {
		return 1
	}
	return 0
}

func (s *sites) episode(p *process) {
	w, standby := s.w, 1-s.primary()
	switch n := w.rng.IntN(100); {
	case n < 35:
		s.switchTo(p, standby)
	case n < 42: // the primary is healthy, and learns of the promotion at once
		s.promote(p, standby, everywhere)
	case n < 52:
		s.cutOff(p)
		s.reconnect()
	default:
		s.disaster(p, standby)
	}
}

// cutOff separates the sites, and waits a while. That can be longer than the log's retention.
func (s *sites) cutOff(p *process) {
	w := s.w
	s.blocked = [2]bool{true, true}
	if w.chance(15) {
		s.blocked[w.rng.IntN(2)] = false
	}
	w.logf("the sites are separated: %v", s.blocked)
	if w.chance(50) && len(s.groups) < 5 {
		w.after(w.between(0, second), func() { s.addGroup(consumerKind(w.rng.IntN(2))) })
	}
	if s.expires && w.chance(60) {
		p.sleep(w.between(15*second, 30*second))
	} else {
		p.sleep(w.between(200*milli, 4*second))
	}
}

func (s *sites) reconnect() {
	s.w.logf("the sites are connected")
	s.blocked = [2]bool{}
}

// disaster promotes the standby during a break. The old primary keeps serving, or is down for a while.
func (s *sites) disaster(p *process, standby int) {
	w := s.w
	s.cutOff(p)
	if w.chance(40) {
		for _, n := range s.nodes {
			if n.side != standby {
				w.powerOff(n.member, w.between(second, 12*second))
			}
		}
	}
	s.promote(p, standby, standby)
	p.sleep(w.between(0, 8*second))
	s.reconnect()
}

// scheduleFaults injects faults of single nodes and of the network, at most the given time apart.
func (s *sites) scheduleFaults(longest int64) {
	w := s.w
	faults := []func(*member){w.kill, w.powerLoss, w.crashInside, w.crashInside, w.isolate, w.oneWay, w.pause, w.lossy, w.slowDisk,
		s.crashAtNextStart}
	w.after(w.between(100*milli, longest), func() {
		if !w.calm {
			faults[w.rng.IntN(len(faults))](w.members[w.rng.IntN(len(w.members))])
			s.scheduleFaults(longest)
		}
	})
}

// crashAtNextStart crashes a node during its next start, which is when it enters an epoch or installs a copy of the log.
func (s *sites) crashAtNextStart(m *member) { m.node.crashesAtStart = true }

// finish ends the faults, lets the sites settle, and checks the ledger against `site lost` and against the consumers.
func (s *sites) finish() {
	w := s.w
	if w.result.Violation != "" {
		return
	}
	s.reconnect()
	w.heal()
	var survey *site.Survey
	if !w.runProcess(settleTimeout, func(p *process) { survey = s.settle(p) }) {
		w.violate("the sites have not settled %d s after the faults ended: %v: %s", settleTimeout/second, s.unsettled, w.states())
		return
	}
	w.run(w.now+second, never)
	w.stopped = true
	lists := map[uint64]listing{}
	w.runProcess(drainTimeout, func(p *process) {
		p.sleep(second)
		for _, promotion := range survey.History {
			lists[promotion.Epoch] = s.listLost(p, promotion.Epoch)
		}
	})
	owed := s.ledger.checkLosses(survey.History, lists)
	var missing error
	if !w.runProcess(drainTimeout, func(p *process) {
		for missing = s.undelivered(owed); missing != nil; missing = s.undelivered(owed) {
			p.sleep(second)
		}
	}) {
		w.violate("%v", missing)
	}
}
