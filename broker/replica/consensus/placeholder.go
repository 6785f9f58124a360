package consensus

import pb "go.etcd.io/raft/v3/raftpb"

// Raft copies proposed data, which accounts for a tenth of a message's cost on a single replica. A
// single replica therefore proposes a one-byte placeholder, and substitutes the real data when raft
// hands the entry out to be written. That works because raft hands out the same entry that it
// keeps. A replicated group accepts the copy, because raft's flow control needs the real sizes, and
// lagging followers can reference the data for a long time.

// lent is proposed data whose placeholder raft has not handed out yet.
type lent struct {
	term uint64
	data []byte
}

var placeholder [1]byte

// Alone reports whether id is the only member of c, counting learners.
func Alone(c *pb.ConfState, id uint64) bool {
	return len(c.GetVoters()) == 1 && c.Voters[0] == id && len(c.GetVotersOutgoing())+len(c.GetLearners())+
		len(c.GetLearnersNext()) == 0
}

// fillPlaceholders replaces the placeholders in entries with the real data. The non-empty normal
// entries of a term are its leader's proposals, in order. Data left over from an earlier term is
// dropped, because its entries were overwritten.
func (n *Node) fillPlaceholders(entries []*pb.Entry) {
	if len(n.lent) == 0 {
		return
	}
	at := 0
	for _, e := range entries {
		for at < len(n.lent) && n.lent[at].term < e.GetTerm() {
			at++
		}
		if at < len(n.lent) && n.lent[at].term == e.GetTerm() && e.GetType() == pb.EntryNormal && len(e.Data) > 0 {
			e.Data = n.lent[at].data
			at++
		}
	}
	left := copy(n.lent, n.lent[at:])
	clear(n.lent[left:])
	n.lent = n.lent[:left]
}
