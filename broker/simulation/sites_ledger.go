package simulation

import (
	"errors"
	"fmt"
	"hash/maphash"
	"slices"

	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// siteLedger records the acknowledged sends and the messages that each epoch stored. From these it works out which messages are
// missing after a promotion. Those must be listed, and all others must be delivered.
type siteLedger struct {
	w         *world
	messages  []*siteMessage
	byID      map[string]*siteMessage
	histories map[uint64]site.History // by epoch
	entries   map[epochIndex]truthEntry
	stored    map[epochOffset]string   // message IDs
	retained  map[uint64]retainedAtEnd // by epoch
}

type epochIndex struct{ epoch, index uint64 }

type epochOffset struct {
	epoch  uint64
	queue  backQueue
	offset int64
}

// retainedAtEnd lists the messages of which the most advanced replica of an epoch still had a copy in some queue when it stopped.
type retainedAtEnd struct {
	applied uint64
	ids     map[string]bool
}

// A siteMessage is a producer's record of a message.
type siteMessage struct {
	id, topic string
	kind      sendKind
	body      []byte
	withdrawn bool // the producer rolls it back, or has tried to recall it
	recalled  bool // the recall was confirmed
	acks      []siteAck
	origins   []origin
}

type siteAck struct {
	epoch  uint64
	millis int64 // by the true clock
}

// An origin is where a send was stored.
type origin struct {
	epoch uint64
	pos   int64
}

// A listing is the result of `contrail site lost`.
type listing struct {
	messages map[string][]site.LostMessage // by ID
	gaps     []string
	err      error
}

func newSiteLedger(w *world) *siteLedger {
	return &siteLedger{w: w, byID: map[string]*siteMessage{}, histories: map[uint64]site.History{}, entries: map[epochIndex]truthEntry{},
		stored: map[epochOffset]string{}, retained: map[uint64]retainedAtEnd{}}
}

func epochOf(term uint64) uint64 { return term / (&site.Promotion{Epoch: 1}).Term() }

// read records the entries that n has newly applied, and compares them with those of the other nodes.
func (l *siteLedger) read(n *node) {
	n.disks.watched = true
	defer func() { n.disks.watched = false }()
	for n.member.read < n.shard.Committed() {
		next, err := n.entries(n.member.read+1, l.add)
		switch {
		case errors.Is(err, seglog.ErrCompacted):
			next = n.shard.First()
		case err != nil && !n.isExcusedReadError(err):
			l.w.violate("%s: %v", n, err)
			return
		case err != nil:
			return
		}
		n.member.read = next - 1
	}
}

func (l *siteLedger) add(r entry.Record) error {
	at, e := epochIndex{epochOf(r.Term), r.Index}, truthEntry{r.Term, r.Pos, maphash.Bytes(hashSeed, r.Data)}
	if known, ok := l.entries[at]; ok {
		if known != e {
			return fmt.Errorf("entry %d of epoch %d differs from that of another node", r.Index, at.epoch)
		}
		return nil
	}
	l.entries[at] = e
	l.w.covered(Entries)
	b, err := entry.Decode(r.Data)
	if err != nil {
		return err
	}
	return b.Messages(func(_ int, v message.View, o entry.Origin) error {
		m := l.byID[idOf(v)]
		if m == nil {
			return fmt.Errorf("message %s was never sent", idOf(v))
		}
		l.stored[epochOffset{at.epoch, backQueue{string(v.Topic()), v.QueueID()}, v.QueueOffset()}] = m.id
		if o.ProducerRef == producerRef {
			m.origins = append(m.origins, origin{at.epoch, v.Position()})
		} else if message.IsHoldingTopic(v.Topic()) && o.ProducerRef == 0 {
			l.w.covered(Reparked)
		}
		return nil
	})
}

// noteRetained is called when a node of a primary stops.
func (l *siteLedger) noteRetained(n *node) {
	if applied := n.shard.Committed(); applied >= l.retained[n.siteEpoch].applied {
		l.retained[n.siteEpoch] = retainedAtEnd{applied, n.readable()}
	}
}

// readable returns the IDs of the messages in all of n's queues.
func (n *node) readable() map[string]bool {
	n.disks.watched = true
	defer func() { n.disks.watched = false }()
	ids := map[string]bool{}
	for _, t := range n.shard.Index().Topics() {
		for _, q := range t.Queues() {
			for at, end, _ := q.Bounds(); at < end; at++ {
				if v := n.messageAt(q, at); v != nil {
					ids[idOf(v)] = true
				}
			}
		}
	}
	return ids
}

// idAt returns the ID of the message that has an offset in the log of an epoch.
func (l *siteLedger) idAt(at epochOffset) string {
	for _, p := range slices.Backward(l.histories[at.epoch]) {
		if id, ok := l.stored[epochOffset{p.Epoch, at.queue, at.offset}]; ok {
			return id
		}
	}
	return l.stored[epochOffset{0, at.queue, at.offset}]
}

// leftOutBy returns the index of the promotion in h that has left o out, or -1.
func (o origin) leftOutBy(h site.History) int {
	return slices.IndexFunc(h, func(p site.Promotion) bool { return p.Epoch > o.epoch && p.Ends[brokerGroup].Pos <= o.pos })
}

// checkLosses checks each acknowledged message that a promotion in h has left out, and returns those that must reach the groups.
func (l *siteLedger) checkLosses(h site.History, lists map[uint64]listing) (owed []*siteMessage) {
	for i, p := range h {
		if p.Forced {
			l.w.covered(ForcedPromotions)
		} else {
			l.w.covered(PlannedSwitches)
		}
		if i > 0 {
			l.w.covered(PromotedBack)
		}
	}
	for _, m := range l.messages {
		for _, o := range m.origins {
			if o.epoch > 0 && !slices.ContainsFunc(h, func(p site.Promotion) bool { return p.Epoch == o.epoch }) {
				l.w.violate("message %s was stored in epoch %d, which is missing from the history", m.id, o.epoch)
			}
			if i := o.leftOutBy(h); i >= 0 && !h[i].Forced {
				l.w.violate("the planned switch to epoch %d lost message %s", h[i].Epoch, m.id)
			}
		}
		survives := false
		for _, a := range m.acks {
			survives = l.checkAck(m, a, h, lists) || survives
		}
		if survives && !m.withdrawn {
			owed = append(owed, m)
		}
	}
	return owed
}

// checkAck reports whether the final log has inherited an acknowledged send. If not, it checks the promotion that left it out.
func (l *siteLedger) checkAck(m *siteMessage, a siteAck, h site.History, lists map[uint64]listing) (survives bool) {
	last := -1
	for _, o := range m.origins {
		if o.epoch > a.epoch || o.leftOutBy(l.histories[a.epoch]) >= 0 {
			continue
		}
		i := o.leftOutBy(h)
		if i < 0 {
			return true
		}
		last = max(last, i)
	}
	if last < 0 {
		l.w.violate("message %s was acknowledged in epoch %d, whose log does not have it", m.id, a.epoch)
		return false
	}
	p := &h[last]
	if a.millis < p.CompleteUntil-2*siteSkew/milli {
		l.w.violate("promotion %d lacks message %s, but claims to be complete for another %d ms", p.Epoch, m.id, p.CompleteUntil-a.millis)
	}
	before := h[:last].Latest().Epoch
	// A recall follows its send in the same epoch. An earlier promotion may have kept the send without it.
	l.checkListed(m, p.Epoch, lists[p.Epoch], l.retained[before].ids[m.id], m.recalled && a.epoch == before)
	return false
}

// checkListed checks the list of a promotion that has left m out. retained and recalled describe m at the old site.
func (l *siteLedger) checkListed(m *siteMessage, promotion uint64, list listing, retained, recalled bool) {
	w, listed := l.w, list.messages[m.id]
	live := slices.ContainsFunc(listed, func(x site.LostMessage) bool { return x.Kind != site.KindWithdrawn && x.Topic == m.topic })
	switch {
	case list.err != nil:
		w.violate("promotion %d lost message %s, and site lost fails: %v", promotion, m.id, list.err)
	case len(listed) == 0 && retained:
		w.violate("promotion %d lost message %s, of which the old site had a copy, but it is not listed", promotion, m.id)
	case len(listed) == 0 && len(list.gaps) == 0:
		w.violate("promotion %d lost message %s, but its list claims to be complete without it", promotion, m.id)
	case len(listed) == 0:
		w.covered(LostExpired)
	case !m.withdrawn && !live:
		w.violate("promotion %d lost message %s of topic %s, and lists it as %s in %s", promotion, m.id, m.topic, listed[0].Kind, listed[0].Topic)
	case recalled && live:
		w.violate("promotion %d lists message %s as %s, but it was recalled", promotion, m.id, listed[0].Kind)
	case len(list.gaps) > 0:
		w.covered(ListedWithGaps)
	default:
		w.covered(Listed)
	}
}
