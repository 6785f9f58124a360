package site

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Values of LostMessage.Kind.
const (
	KindNormal    = "normal"
	KindScheduled = "scheduled"
	KindUndecided = "undecided" // a half message
	KindCommitted = "committed"
	KindWithdrawn = "withdrawn" // rolled back, discarded or recalled
)

// A LostMessage is a message that a producer sent to the old primary, and that never reached the promoted site.
type LostMessage struct {
	ID       string `json:"id"`
	Topic    string `json:"topic"`
	Keys     string `json:"keys"`
	Group    string `json:"brokerGroup"`
	Queue    int32  `json:"queueId"`
	StoredAt int64  `json:"storedAt"` // Unix ms
	Kind     string `json:"kind"`
	State    string `json:"state"` // see StateMissing
	Error    string `json:"error,omitempty"`

	view message.View
}

// Loss describes what a promotion has left out, apart from the messages.
type Loss struct {
	Promotion *Promotion     `json:"promotion"`
	Gaps      []string       `json:"gaps"`         // why the list may be incomplete
	Changes   map[string]int `json:"otherChanges"` // by kind

	tails map[string][]*remoteTail // by broker group, the best first
}

// otherChanges names the lost commands that an operator may have to repeat.
var otherChanges = map[entry.Kind]string{
	entry.KindTopicPut: "topics", entry.KindTopicDelete: "topics", entry.KindGroupPut: "consumer groups",
	entry.KindGroupDelete: "consumer groups", entry.KindOffsetReset: "offset resets", entry.KindSetting: "users and settings",
	entry.KindRegistry: "rules and other objects",
}

// Loss finds the tails of a promotion. Epoch 0 selects the latest forced promotion, or else the latest one.
func (s *Survey) Loss(epoch uint64) (*Loss, error) {
	l := &Loss{Gaps: []string{}, Changes: map[string]int{}, tails: map[string][]*remoteTail{}}
	for i, p := range s.History {
		if p.Epoch == epoch || epoch == 0 && (p.Forced || l.Promotion == nil || !l.Promotion.Forced) {
			l.Promotion = &s.History[i]
		}
	}
	if l.Promotion == nil {
		return nil, errors.New("there has been no such promotion; `contrail site status` lists them")
	}
	p, old := l.Promotion, s.Standby
	if strings.EqualFold(p.Site, old) {
		old = s.Primary
	}
	witnesses := map[string]Nodes{}
	for _, n := range s.responding() {
		k := admin.BrokerAt(n.Addr, fetchTimeout)
		var tails []tail
		err := call(&k, wire.SiteLost, lostRequest{}, &tails)
		if k.Close(); err != nil {
			return nil, fmt.Errorf("%s: %w", n.Addr, err)
		}
		for _, t := range tails {
			// The tails of an attempt that never took effect belong to the next promotion.
			if i := slices.IndexFunc(s.History, func(o Promotion) bool { return o.Epoch >= t.Epoch }); i < 0 || &s.History[i] != p {
				continue
			}
			l.tails[t.Group] = append(l.tails[t.Group], &remoteTail{tail: t, addr: n.Addr})
			if n.Site == old {
				witnesses[t.Group] = append(witnesses[t.Group], n)
			}
		}
	}
	if len(witnesses) == 0 {
		return nil, fmt.Errorf("the lost messages are unknown until site %s is back with its disks%s", old, s.failures(old))
	}
	for _, group := range slices.Sorted(maps.Keys(p.Ends)) {
		if !witnesses[group].majority() {
			l.Gaps = append(l.Gaps, fmt.Sprintf("%s: half or more of the nodes of site %s are down or lack their old log", group, old))
		}
	}
	for _, tails := range l.tails {
		slices.SortStableFunc(tails, func(a, b *remoteTail) int { return b.compare(&a.tail) })
	}
	return l, nil
}

// remoteTail reads a tail from a node.
type remoteTail struct {
	tail
	addr   string
	client rpc.Client
	offset int64
	unread []byte
}

// Read implements io.Reader.
func (t *remoteTail) Read(p []byte) (int, error) {
	if len(t.unread) == 0 {
		if err := call(&t.client, wire.SiteLost, lostRequest{&t.tail, t.offset}, &t.unread); err != nil {
			return 0, err
		}
		if t.offset += int64(len(t.unread)); len(t.unread) == 0 {
			return 0, io.EOF
		}
	}
	n := copy(p, t.unread)
	t.unread = t.unread[n:]
	return n, nil
}

func (t *remoteTail) each(ctx context.Context, f func(*entry.Batch) error) error {
	if t.First > t.Last {
		return nil
	}
	t.client, t.offset, t.unread = admin.BrokerAt(t.addr, fetchTimeout), 0, nil
	defer t.client.Close()
	_, err := portable.Read(t, func(r seglog.Record) error {
		if r.Type != 0 || ctx.Err() != nil { // other types are raft's membership changes
			return context.Cause(ctx)
		}
		b, err := entry.Decode(r.Data)
		if err != nil {
			return err
		}
		return f(&b)
	})
	return err
}

// Each calls f for each lost message, in the order of each broker group's log, and completes l.Gaps and l.Changes.
func (l *Loss) Each(ctx context.Context, f func(*LostMessage) error) error {
	for _, group := range slices.Sorted(maps.Keys(l.tails)) {
		t, outcomes, err := l.bestTail(ctx, group)
		if err != nil {
			return fmt.Errorf("%s: %w", group, err)
		}
		if t.Last < l.Promotion.Ends[group].Index {
			l.Gaps = append(l.Gaps, group+": no responding node has the end of the old log")
		}
		if t.First > l.Promotion.Ends[group].Index+1 {
			l.Gaps = append(l.Gaps, group+": retention had already deleted the oldest lost messages")
		}
		err = t.each(ctx, func(b *entry.Batch) error {
			return b.Messages(func(_ int, v message.View, o entry.Origin) error {
				if m := lostMessage(group, v, o, outcomes); m != nil {
					return f(m)
				}
				return nil
			})
		})
		if err != nil {
			return fmt.Errorf("%s: %w", group, err)
		}
	}
	return nil
}

// bestTail returns the best readable tail of a broker group, and the kinds that its commands give to messages, by position.
func (l *Loss) bestTail(ctx context.Context, group string) (t *remoteTail, outcomes map[int64]string, err error) {
	for _, t = range l.tails[group] {
		outcomes = map[int64]string{}
		changes := maps.Clone(l.Changes)
		note := func(pos int64, kind, change string) {
			if outcomes[pos] = kind; pos < l.Promotion.Ends[group].Pos { // the promoted site has the message
				changes[change]++
			}
		}
		failed := t.each(ctx, func(b *entry.Batch) error {
			return b.Commands(func(k entry.Kind, body []byte) error {
				if name := otherChanges[k]; name != "" {
					changes[name]++
				}
				return decodeOutcomes(k, body, note)
			})
		})
		if failed == nil {
			if l.Changes = changes; t.tail != l.tails[group][0].tail {
				l.Gaps = append(l.Gaps, fmt.Sprintf("%s: the longest log cannot be read (%v)", group, err))
			}
			return t, outcomes, nil
		}
		err = fmt.Errorf("%s: %w", t.addr, failed)
	}
	return nil, nil, err
}

func decodeOutcomes(k entry.Kind, body []byte, note func(pos int64, kind, change string)) error {
	switch k {
	case entry.KindTimerCancel:
		c, _, err := entry.DecodeTimerCancel(body)
		note(c.Pos, KindWithdrawn, "recalls")
		return err
	case entry.KindTxnEnd:
		return entry.DecodeTxnEnds(body, func(e *entry.TxnEnd) error {
			kind := KindWithdrawn
			if e.Decision == entry.TxnCommit {
				kind = KindCommitted
			}
			note(e.Position, kind, "transaction decisions")
			return nil
		})
	}
	return nil
}

// lostMessage returns nil for a copy of another message, such as a retry, which the promoted site makes again.
func lostMessage(group string, v message.View, o entry.Origin, outcomes map[int64]string) *LostMessage {
	topic, props := string(v.Topic()), v.Properties()
	if _, retry := message.OwnerOf(v.Destination()); retry || o.ProducerRef == 0 || message.IsTraceTopic(topic) ||
		topic == txn.DiscardTopic || v.SysFlag()&message.FlagTxMask == message.FlagTxCommit {
		return nil
	}
	m := &LostMessage{ID: string(message.Property(props, message.PropUniqKey)), Topic: string(v.Destination()), Group: group,
		Keys: string(message.Property(props, message.PropKeys)), Queue: v.QueueID(), StoredAt: v.StoreTime(), Kind: KindNormal, view: v}
	if m.ID == "" {
		m.ID = string(message.AppendOffsetID(nil, v.StoreHost(), v.Position()))
	}
	if topic != m.Topic {
		id, _ := strconv.ParseInt(string(message.Property(props, message.PropRealQueueID)), 10, 32)
		m.Queue = int32(id)
	}
	switch kind, decided := outcomes[v.Position()]; {
	case decided:
		m.Kind = kind
	case topic == txn.HalfTopic:
		m.Kind = KindUndecided
	case timer.IsParkingTopic(topic):
		m.Kind = KindScheduled
	}
	return m
}
