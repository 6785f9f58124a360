package consensus

import (
	"math/rand/v2"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// trio is a group of three whose leader is member 1.
type trio struct {
	t       *testing.T
	members []*member
	rng     *rand.Rand
	down    uint64         // a member that receives nothing
	slow    uint64         // a member that receives its messages only when the others have none
	appends map[uint64]int // the messages with entries that each member has received
}

func newTrio(t *testing.T) *trio {
	g := &trio{t: t, rng: rand.New(rand.NewPCG(1, 1)), slow: 3, appends: map[uint64]int{}}
	for id := range uint64(3) {
		g.members = append(g.members, newMember(t, id+1, []uint64{1, 2, 3}, vfs.NewMem()))
	}
	if err := g.members[0].node.Campaign(); err != nil {
		t.Fatal(err)
	}
	g.settle()
	g.tick()
	clear(g.appends)
	return g
}

// settle delivers messages until there are none.
func (g *trio) settle() {
	var queued []*pb.Message
	for {
		for _, m := range g.members {
			for m.run(g.t, g.rng); m.syncing != nil; {
				m.run(g.t, g.rng)
			}
			queued, m.outbox = append(queued, m.outbox...), nil
		}
		if len(queued) == 0 {
			return
		}
		next := max(0, slices.IndexFunc(queued, func(m *pb.Message) bool { return m.GetTo() != g.slow }))
		m := queued[next]
		queued = slices.Delete(queued, next, next+1)
		if m.GetTo() == g.down {
			continue
		}
		if len(m.Entries) > 0 {
			g.appends[m.GetTo()]++
		}
		if err := g.members[m.GetTo()-1].node.Step(m); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *trio) propose(entries, bytes int) {
	for range entries {
		if err := g.members[0].node.Propose(make([]byte, bytes)); err != nil {
			g.t.Fatal(err)
		}
		g.settle()
	}
}

func (g *trio) tick() {
	if err := g.members[0].node.Tick(); err != nil {
		g.t.Fatal(err)
	}
	g.settle()
}

// behind returns how many of the leader's entries a member has not applied.
func (g *trio) behind(id uint64) int {
	return int(g.members[0].log.LastIndex()) - len(g.members[id-1].applied)
}

func TestTrailingFollowerGetsEntriesTogether(t *testing.T) {
	g := newTrio(t)
	g.propose(10, 100)
	if g.behind(1) != 0 || g.appends[2] != 10 || g.appends[3] != 0 {
		t.Fatalf("the leader has %d entries to apply, and sent the appends %v", g.behind(1), g.appends)
	}
	g.tick()
	if g.behind(2)+g.behind(3) != 0 || g.appends[3] != 1 {
		t.Errorf("after a tick the followers are %d and %d behind, with the appends %v", g.behind(2), g.behind(3), g.appends)
	}
}

func TestHeldEntriesAreBounded(t *testing.T) {
	for name, c := range map[string]struct{ entries, bytes int }{"many": {maxHeldEntries, 1}, "large": {2, maxHeldBytes / 2}} {
		g := newTrio(t)
		g.propose(c.entries, c.bytes)
		if got, want := g.members[2].log.LastIndex(), g.members[0].log.LastIndex(); got != want {
			t.Errorf("%s: the trailing follower's log ends at %d, want %d", name, got, want)
		}
	}
}

// When the first follower dies, one entry waits for SendHeld, and the next ones wait for nothing.
func TestTrailingFollowerTakesOver(t *testing.T) {
	g := newTrio(t)
	leader := g.members[0].node
	g.propose(3, 100)
	g.down = 2
	g.propose(1, 100)
	if g.behind(1) != 1 || !leader.HoldsUncommitted() {
		t.Fatalf("an entry that no follower has was committed, or is not reported")
	}
	leader.SendHeld()
	g.settle()
	g.propose(3, 100)
	if g.behind(1) != 0 || leader.HoldsUncommitted() {
		t.Errorf("the leader has %d entries to apply", g.behind(1))
	}
}

func TestFasterFollowerBecomesFirst(t *testing.T) {
	g := newTrio(t)
	g.slow = 2
	for range raceEvery {
		g.tick()
	}
	g.propose(5, 100)
	if g.appends[3] != 5 || g.appends[2] != 1 {
		t.Errorf("appends: %v, want all five for member 3, and only the race for member 2", g.appends)
	}
}

func TestTransferToTheTrailingFollowerNeedsNoTick(t *testing.T) {
	g := newTrio(t)
	g.propose(3, 100)
	g.members[0].node.Transfer(3)
	g.settle()
	if !g.members[2].node.Leads() {
		t.Error("member 3 does not lead")
	}
}
