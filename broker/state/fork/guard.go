package fork

import (
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/inject"
)

// HeartbeatWait is how long a consumer may take to identify itself on a new connection: a heartbeat interval, with a margin.
const HeartbeatWait = 40 * time.Second

// A Guard decides on the pulls and commits at one replica. The zero value is ready to use.
type Guard struct {
	Bug    inject.Switch
	pulled sync.Map // the keys that have had a pull; used only by inject.FirstPullVouches
}

// A Pull is a consumer's request for messages.
type Pull struct {
	Key
	Offset    int64
	ClientID  string        // empty before the connection's first heartbeat
	Connected time.Duration // the age of the connection
	Commits   bool          // it also commits an offset, as the pulls of a push consumer in a clustering group do
	Lite      bool          // it comes from a lite pull consumer
	MayWait   bool          // it is a long poll
}

// An Action is what the broker does with a pull.
type Action int

// The actions.
const (
	Serve Action = iota
	Wait         // the consumer may be in Known, so it gets nothing until its heartbeat has identified it
	Move         // the consumer must continue at Verdict.Resume
)

// A Verdict is the decision about a pull.
type Verdict struct {
	Action   Action
	Remember Known // with Serve, an element to add to the stored Known, or nil
	Resume   int64
	// StoreResume is set if Resume must become the group's offset, because it has none and the consumer will query it next.
	StoreResume bool
}

// Pull decides on a pull from the connection of s. facts is called only if the pull does not continue the previous one.
func (g *Guard) Pull(s *Session, p Pull, facts func() Facts) Verdict {
	var d Doubt
	var known, hash Known // hash is set if the consumer keeps its own offsets
	accepted := s.pull(p.Key, p.Offset, func() (_ Doubt, ok bool) {
		f := facts()
		f.Seeks, known = f.Seeks || p.Lite, f.Known
		if d, ok = g.doubt(p.Key, f); ok && d.Committed < 0 && !p.Commits && p.ClientID != "" {
			hash = Hash(f.Points, p.Key, p.ClientID)
			d.Known = known.Has(hash)
		}
		return d, ok
	})
	if g.Bug.Is(inject.FirstPullVouches) {
		g.pulled.Store(p.Key, true)
	}
	switch {
	case accepted && d.Known:
		return Verdict{}
	case accepted:
		return Verdict{Remember: hash}
	case d.Committed < 0 && len(known) > 0 && p.ClientID == "" && p.MayWait && p.Connected < HeartbeatWait:
		return Verdict{Action: Wait}
	}
	return Verdict{Action: Move, Resume: d.Resume(p), StoreResume: d.Committed < 0 && p.Commits}
}

// Commit reports whether the connection of s may commit an offset. facts is called only if this log has not delivered that far.
func (g *Guard) Commit(s *Session, k Key, offset int64, facts func() Facts) bool {
	return s.commit(k, offset, func() (Doubt, bool) { return g.doubt(k, facts()) })
}

func (g *Guard) doubt(k Key, f Facts) (Doubt, bool) {
	if g.Bug.Is(inject.FirstPullVouches) {
		if _, vouched := g.pulled.Load(k); vouched {
			return Doubt{}, false
		}
	}
	return f.Doubt()
}
