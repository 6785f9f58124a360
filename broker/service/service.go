package service

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/base/stats"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Limits.
const (
	MaxMessageDefault = 4 << 20
	TopicMax          = 127 // bytes of a topic's name
	GroupMax          = 255
	QueuesMax         = 1024 // of one topic
	TopicsMax         = 200_000
	GroupsMax         = 200_000
)

// Service is one broker group's operations. Sending, pulling and long polls are its own; each other area has a part.
type Service struct {
	Admin        *Admin
	Offsets      *Offsets
	Transactions *Transactions
	Schedule     *Schedule
	DeadLetters  *DeadLetters
	Pop          *pop.Service
	Lite         *lite.Service
	Members      *Members
	Inspect      *Inspect

	store     *core.Store
	batches   sync.Pool
	polls     polls
	late      atomic.Int64 // requests that wait for their topic to be made
	lateBytes atomic.Int64
	leads     leadership
	closing   sync.Once
}

// Open recovers the broker's state. A group of one can serve when it returns, and has its system topics; in a larger
// one they are made by whoever leads, and nobody may lead yet.
func Open(ctx context.Context, o core.Options) (*Service, error) {
	if o.RetentionAge == 0 {
		o.RetentionAge = shard.DefaultAge
	}
	if o.MaxMessage == 0 {
		o.MaxMessage = MaxMessageDefault
	}
	if o.PullMessages == 0 {
		o.PullMessages = PullMessagesDefault
	}
	if o.LiteTopicsMax == 0 {
		o.LiteTopicsMax = LiteTopicsMaxDefault
	}
	if o.MemberID == 0 {
		o.MemberID = 1
	}
	if len(o.DelayLevels) == 0 {
		o.DelayLevels = DefaultDelayLevels
	}
	if o.MaxDelay == 0 {
		o.MaxDelay = MaxDelayDefault
	}
	if o.Aliases == nil {
		o.Aliases = DefaultAliases
	}
	if o.Transactions == (txn.Settings{}) {
		o.Transactions = txn.DefaultSettings()
	}
	s := newService(core.NewStore(o))
	opened, err := shard.Open(ctx, shard.Options{
		FS: o.FS, Dir: o.Dir, ID: o.MemberID, Voters: o.Voters, Send: o.Send, PeerMessage: o.PeerMessage, Led: s.led,
		SegmentBytes: o.SegmentBytes, Durable: o.Durable, RetentionAge: o.RetentionAge,
		RetentionBytes: o.RetentionBytes, KeepLetters: o.KeepLetters, Offloader: o.Away, KeepLocal: o.KeepLocal, Log: o.Log,
		Stored:     s.polls.stored,
		StoredLite: s.Lite.Stored, Times: o.Times, Digest: o.Digest,
		Event: s.store.Event, Unread: s.unread,
		TookLites: s.Lite.Taken, Sealed: o.Sealed, Understood: o.Understood,
	})
	if err != nil {
		return nil, err
	}
	s.store.Opened(opened)
	s.polls.start()
	s.Lite.Start()
	s.store.Workers.Add(1)
	go s.Transactions.checkHalves()
	if s.store.Grouped() {
		s.followLeader()
		return s, nil
	}
	if err := s.Admin.systemTopics(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// newService connects the areas. What they share is in the store.
func newService(st *core.Store) *Service {
	s := &Service{store: st}
	s.leads.kick = make(chan struct{}, 1)
	s.batches.New = func() any { return &Batch{s: s} }
	s.Offsets = &Offsets{store: st, polls: &s.polls}
	s.Schedule = &Schedule{store: st, aliases: newAliases(st.Opts.Aliases)}
	s.Members = &Members{store: st}
	s.Transactions = &Transactions{store: st, schedule: s.Schedule}
	s.Inspect = &Inspect{store: st, offsets: s.Offsets, started: time.Now(), stats: stats.New(time.Now())}
	s.Admin = &Admin{store: st, offsets: s.Offsets, inspect: s.Inspect}
	s.Pop = pop.New(st, pop.Needs{
		Group: s.Admin.makeGroup, OwnQueue: s.Admin.ownQueue, Resets: s.Offsets.marked, TakeReset: s.Offsets.takeMark,
		Resetting: s.Offsets.resetUnderWay, Bury: s.bury, FreeLite: func(k delivery.Key) { s.Lite.Free(k) },
		OwnQueueLike: s.Admin.ownQueueLike,
	})
	s.Lite = lite.New(st, lite.Needs{Tell: s.Pop.TellLite, Reset: s.Offsets.resetLite, Unread: s.unreadLite})
	s.Inspect.lites, s.Offsets.lites = s.Lite, s.Lite
	s.DeadLetters = &DeadLetters{store: st, admin: s.Admin, pop: s.Pop, lite: s.Lite}
	s.Inspect.deadLetters = s.DeadLetters
	s.polls.init(s)
	return s
}

// Close refuses what waits and closes the log.
func (s *Service) Close() error {
	s.closing.Do(func() { close(s.store.Stop) })
	s.store.Workers.Wait()
	s.EndPolls()
	return s.store.Shard.Close()
}

// EndPolls answers all pulls and pops that are held, and holds none from then on.
func (s *Service) EndPolls() { s.polls.ending.Do(s.polls.close) }

// SetMembership tells who knows the clients.
func (s *Service) SetMembership(m core.Membership) { s.store.SetMembership(m) }

// Shard is the state, for the trail.
func (s *Service) Shard() *shard.Shard { return s.store.Shard }

// Options are those with which it was opened, and the defaults for the others.
func (s *Service) Options() core.Options { return s.store.Opts }

// MaxMessage is the longest body, bytes.
func (s *Service) MaxMessage() int { return s.store.Opts.MaxMessage }

// Catalog changes when a topic or a consumer group does.
func (s *Service) Catalog() uint64 { return s.store.Catalog.Version() }

// IsSystemTopic says whether a topic belongs to the broker rather than to a user.
func (s *Service) IsSystemTopic(name string) bool { return s.store.IsSystemTopic(name) }

// unread keeps count of what retention took from a group: it is told in the trail, which keeps it, and in scrapes.
func (s *Service) unread(u shard.Unread) {
	s.Inspect.deleted.add(u)
	s.store.Event(journal.NewEvent(journal.UnreadDeleted, "messages", u.To-u.From, "queue", u.QueueID,
		"firstOffset", u.From, "lastOffset", u.To-1).About(u.Topic, u.Group))
}

// unreadLite does so for lite topics, of which there may be too many to name each.
func (s *Service) unreadLite(u lite.Unread) {
	s.Inspect.deleted.add(shard.Unread{Group: u.Group, To: u.Messages})
	e := journal.NewEvent(journal.UnreadLiteDeleted, "messages", u.Messages, "liteTopics", u.Topics,
		journal.DetailBroker, s.store.Opts.Broker, journal.DetailBefore, u.Before)
	if u.AtLeast {
		e.Detail["atLeast"] = "true"
	}
	s.store.Event(e.About(u.Parent, u.Group))
}

// NameServers are the addresses that clients are told to use.
func (s *Service) NameServers() []string {
	return strings.FieldsFunc(s.store.Opts.NameServer, func(r rune) bool { return r == ';' })
}

// RetentionAge is how long messages are kept.
func (s *Service) RetentionAge() time.Duration { return s.store.Opts.RetentionAge }
