package simulation

import (
	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// network carries messages between replicas, and can delay, drop, duplicate and reorder them.
type network struct {
	w       *world
	cut     [membersMax][membersMax]bool // indexed by sender and receiver
	known   [membersMax][membersMax]int  // known[a][b] is 1 + the incarnation of b when a first met it
	drop    float64                      // percent
	twice   float64
	corrupt float64 // percent of snapshot pieces to corrupt
	usual   float64 // baseline value of corrupt for this run
	delay   int64   // maximum delay, in microseconds
}

const calmDelay = 2 * milli

func (n *network) init(w *world) { n.w, n.delay = w, calmDelay }

func (n *network) heal() {
	n.cut = [membersMax][membersMax]bool{}
	n.drop, n.twice, n.corrupt, n.delay = 0, 0, n.usual, calmDelay
}

// post sends a replica's outgoing messages.
func (n *network) post(m *member) {
	for _, msg := range m.outbox {
		to := int(msg.GetTo()) - 1
		if to < 0 || to >= len(n.w.members) {
			continue
		}
		sent := proto.Clone(msg).(*pb.Message) // the sender may reuse the original
		n.carry(m, to, func(t *member) { t.shard.Receive(sent) })
	}
	m.outbox = m.outbox[:0]
	peerMessages := m.peerMessages
	m.peerMessages = m.peerMessages[:0]
	for _, a := range peerMessages {
		if a.to < 0 || a.to >= len(n.w.members) {
			continue
		}
		body := n.corruptPiece(a.kind, a.body)
		n.carry(m, a.to, func(t *member) { t.shard.PeerMessage(uint64(a.from)+1, a.kind, body) })
	}
}

// corruptPiece sometimes flips a bit in a snapshot piece, simulating a bad disk or bad memory at
// the sender.
func (n *network) corruptPiece(kind shard.PeerMessageKind, body []byte) []byte {
	const head = 18 // fixed header; its last byte is the length of the file name that follows
	if kind != shard.PeerFileChunk || n.corrupt == 0 || !n.w.chance(n.corrupt) || len(body) <= head+int(body[head-1]) {
		return body
	}
	from := head + int(body[head-1])
	out := append([]byte(nil), body...)
	out[from+n.w.rng.IntN(len(out)-from)] ^= 1 << n.w.rng.IntN(8)
	n.w.logf("a bit of a snapshot's piece flips")
	return out
}

// acceptEachOther reports whether two replicas accept each other's messages. Each remembers the incarnation that the
// other had when they first met, and rejects the other if its disk has been wiped since.
func (n *network) acceptEachOther(a, b *member) bool {
	for _, pair := range [][2]*member{{a, b}, {b, a}} {
		known := &n.known[pair[0].id][pair[1].id]
		if *known == 0 {
			*known = pair[1].incarnation + 1
		}
		if *known != pair[1].incarnation+1 && !n.w.conf.NoVet {
			n.w.covered(Turned)
			return false
		}
	}
	return true
}

// met reports whether all remaining replicas have met m, which they need in order to detect a wipe.
func (n *network) met(m *member) bool {
	for _, other := range n.w.members {
		if other != m && !other.gone && n.known[other.id][m.id] == 0 {
			return false
		}
	}
	return true
}

func (n *network) carry(sender *member, to int, arrive func(*member)) {
	from, t := sender.id, sender.peer(to)
	if t == nil || n.cut[from][to] || n.w.chance(n.drop) || !n.acceptEachOther(sender, t) {
		return
	}
	times := 1
	if n.w.chance(n.twice) {
		times = 2
	}
	incarnation, siteEpoch := t.incarnation, sender.siteEpoch
	for range times {
		n.w.after(n.w.between(50, n.delay), func() {
			if n.cut[from][to] || t.siteEpoch != siteEpoch || t.incarnation != incarnation && !n.w.conf.NoVet {
				return
			}
			t.do(func() { arrive(t); t.turn() })
		})
	}
}

// isolate cuts a replica's inbound links, outbound links or both.
func (n *network) isolate(id int, in, out bool) {
	for other := range membersMax {
		if other != id {
			n.cut[other][id] = n.cut[other][id] || in
			n.cut[id][other] = n.cut[id][other] || out
		}
	}
}
