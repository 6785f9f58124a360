package group

import (
	"cmp"
	"net/netip"
)

// Sender is the producer that sent a half message.
type Sender struct {
	Group    string
	ClientID string // empty if the client had not reported one yet
	Addr     string // ip:port of the connection that sent the message
}

// producer is the state of one producer group on a connection. A heartbeat does not show whether a
// producer is transactional, so that is inferred from its behavior. A transactional producer
// responds to every check (code 39), even if the outcome is still unknown, while a plain producer
// only logs an error
// (org.apache.rocketmq.client.impl.producer.DefaultMQProducerImpl.checkTransactionState).
type producer struct {
	transacts bool   // has ended a transaction or responded to a check
	turn      uint64 // value of Registry.turns when it was last picked
	waiting   int64  // time of the oldest unanswered check, in Unix ms; 0 if none
}

// checkTimeoutMillis is how long a producer may take to respond to a check, which often involves a
// database query.
const checkTimeoutMillis = 10_000

// silentSince returns the time of the oldest unanswered check, or 0. It is always 0 for gRPC producers, which do not respond
// while the outcome is unknown.
func (p *producer) silentSince(id *Identity) int64 {
	if id.Protocol == "grpc" {
		return 0
	}
	return p.waiting
}

// silent reports whether the producer has failed to respond to a check in time.
func (p *producer) silent(now int64, id *Identity) bool {
	since := p.silentSince(id)
	return since != 0 && now-since >= checkTimeoutMillis
}

func (r *Registry) addProducerLocked(c Conn, cl *client, name string) {
	if cl.producers[name] != nil || len(cl.producers) >= groupsPerConn {
		return
	}
	p := &producer{}
	cl.producers[name] = p
	if r.producers[name] == nil {
		r.producers[name] = map[Conn]*producer{}
	}
	r.producers[name][c] = p
}

func (r *Registry) removeProducerLocked(c Conn, cl *client, name string) {
	delete(cl.producers, name)
	delete(r.producers[name], c)
	if len(r.producers[name]) == 0 {
		delete(r.producers, name)
	}
}

// CheckSent records that a transaction check was sent to the producer of group name on c.
func (r *Registry) CheckSent(now int64, c Conn, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.producers[name][c]; p != nil && p.waiting == 0 {
		p.waiting = now
	}
}

// MarkTransactional records that the producer of group name on c ended a transaction or responded to a check.
func (r *Registry) MarkTransactional(c Conn, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.producers[name][c]; p != nil {
		p.transacts, p.waiting = true, 0
	}
}

// MarkResponded records a response to a check that came from host over a connection without a client ID. The Java client
// opens such a connection if its route has a DNS name, because it responds to the broker's IP address. The response is
// credited to the producers of group name on that host that have an unanswered check.
func (r *Registry) MarkResponded(host netip.Addr, name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for c, p := range r.producers[name] {
		if at, _ := netip.ParseAddrPort(r.conns[c].id.Addr); p.waiting != 0 && at.Addr() == host {
			p.transacts, p.waiting = true, 0
		}
	}
}

// Ranks of the candidates for a transaction check, best first.
const (
	askSender    = iota // the sender, which may hold the outcome only in memory
	askTransacts        // known to be transactional
	askUnknown          // may or may not be transactional
	askSilent           // transactional, but currently not responding
	askNobody           // unreachable, or not responding and never seen to be transactional; not asked
)

func (p *producer) rank(now int64, id *Identity, s *Sender) int {
	sent := s.ClientID != "" && s.ClientID == id.ClientID || s.Addr == id.Addr
	switch silent := p.silent(now, id); {
	case id.NoStream:
		return askNobody
	case silent && (sent || p.transacts):
		return askSilent
	case silent:
		return askNobody
	case sent:
		return askSender
	case p.transacts:
		return askTransacts
	}
	return askUnknown
}

// A Checker is the producer that PickChecker has picked.
type Checker struct {
	Member
	IsSender    bool  // it sent the half message, and is responsive
	SilentSince int64 // time of the oldest check that it should have responded to, in Unix ms; 0 if none
}

// PickChecker picks the producer for a transaction check. It prefers the sender of the half message,
// and otherwise rotates among the best-ranked producers of the group. ok is false if there is no candidate. The caller
// must call CheckSent when it sends the check.
func (r *Registry) PickChecker(now int64, s Sender) (m Checker, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var best *producer
	first := askNobody
	for c, p := range r.producers[s.Group] {
		id := &r.conns[c].id
		rank := p.rank(now, id, &s)
		if rank == askNobody {
			continue
		}
		if best == nil || cmp.Or(cmp.Compare(rank, first), cmp.Compare(p.turn, best.turn)) < 0 {
			m.Member, best, first = Member{c, *id}, p, rank
		}
	}
	if best == nil {
		return m, false
	}
	r.turns++
	best.turn = r.turns
	m.IsSender, m.SilentSince = first == askSender, best.silentSince(&m.ID)
	return m, true
}

// LacksStream reports whether a client is registered with Identity.NoStream.
func (r *Registry) LacksStream(clientID string) bool {
	r.mu.RLock()
	defer r.mu.RUnlock()
	c := r.conns[r.byID[clientID]]
	return c != nil && c.id.NoStream
}
