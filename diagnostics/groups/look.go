package groups

import (
	"cmp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// A Look is a snapshot of everything that is known about a consumer group.
type Look struct {
	Group                           inspect.Group
	Work                            trail.GroupWork
	NoTrail                         string // why Work is missing, or empty
	TrailOff                        bool   // Work is missing because no trail is recorded
	FromMicros, ToMicros, NowMicros int64
	StepMicros                      int64
	Asked                           map[string]Asked // by client ID: what members said of themselves
	NotAsked                        string           // why the consumers may not be queried, or empty
	DeletesAt                       int64            // ms: when retention takes the oldest unread message; 0: not known
	HotKey                          HotKey           // of the queue that a hot-queue finding names
	// Priorities are the topics with priorities in which messages wait, with their order.
	Priorities map[string]string
	Silent     []Topic // that it subscribes to, and that are empty or missing
	Diagnosis  Diagnosis

	known, pops bool // what shared found
}

// Asked is what a member answered when it was asked for its state.
type Asked struct {
	AtMillis      int64
	Failed        string   // why it did not answer; "": it did
	Threads       int      // that consume; 0: not told
	ConsumeMicros int64    // mean time for a message in its last minute; 0: not told
	Stack         string   // of the threads that consume
	Blocked       []string // threads that waited for a lock at the same place, twice
	Pulls         []Pull
	ClockMicros   int64 // how far its clock is ahead
	ClockKnown    bool
}

// HotKey is the key that most messages of a queue have.
type HotKey struct {
	Key   string
	Share float64
}

const (
	broadcasting = "BROADCASTING"
	popping      = "CONSUME_POP"
	byGRPC       = "grpc" // protocol of clients that all pop
)

// Current reports whether the range reaches the present, so that the brokers' state belongs to its end.
func (l *Look) Current() bool { return l.NowMicros-l.ToMicros < 60*second }

// noTrail returns the sentence with the given code prefix that explains why Work is missing.
func (l *Look) noTrail(prefix string) Sentence {
	if l.TrailOff {
		return say(prefix + "-trail-off")
	}
	return say(prefix+"-untold", "reason", l.NoTrail)
}

const second = int64(1_000_000)

// shared says that members take messages from all queues instead of owning some: they pop. All clients of gRPC do;
// remoting ones may do so because the broker tells them to, and say nothing of it.
func (l *Look) shared() bool {
	if !l.known {
		l.known, l.pops = true, l.sharing()
	}
	return l.pops
}

func (l *Look) sharing() bool {
	if l.Group.ConsumeType == popping {
		return true
	}
	for i := range l.Group.Members {
		if strings.Contains(l.Group.Members[i].Version, ".") { // gRPC's are like 5.1.4, those of remoting like V5_3_2
			return true
		}
	}
	online, newest := l.online(), trail.MemberWork{}
	for _, m := range l.Work.Members {
		if _, here := slices.BinarySearch(online, m.Client); here && m.Protocol == byGRPC {
			return true
		}
		if m.LastMicros > newest.LastMicros {
			newest = m
		}
	}
	return len(online) == 0 && newest.Protocol == byGRPC || l.alternate()
}

// alternate says that members take in turn from the same queues. Owners change with a rebalance only, and take much in
// between.
func (l *Look) alternate() bool {
	last, turns, pulled := map[trail.QueueRef]string{}, 0, 0
	for i := range l.Work.Deliveries {
		d := &l.Work.Deliveries[i]
		if d.Protocol == byGRPC {
			continue
		}
		pulled++
		ref := trail.QueueRef{Broker: d.Broker, Topic: d.Topic, QueueID: d.QueueID}
		if before := last[ref]; before != "" && before != d.Client {
			turns++
		}
		last[ref] = d.Client
	}
	return turns >= 20 && 5*turns > pulled
}

func isRetry(topic string) bool { return strings.HasPrefix(topic, trail.RetryPrefix) }

func refOf(q *inspect.GroupQueue) trail.QueueRef {
	return trail.QueueRef{Broker: q.Broker, Topic: q.Topic, QueueID: q.QueueID}
}

// online are the client IDs of members, sorted, each once.
func (l *Look) online() []string { return l.Group.ClientIDs() }

// owners are who owns each queue now, as far as the broker's state says.
func (l *Look) owners() map[trail.QueueRef]string {
	online, owners := l.online(), map[trail.QueueRef]string{}
	if l.shared() {
		return owners
	}
	for i := range l.Group.Queues {
		q := &l.Group.Queues[i]
		if _, here := slices.BinarySearch(online, q.Client); here && q.LastPull > 0 {
			owners[refOf(q)] = q.Client
		}
	}
	return owners
}

// queuesOfTopic returns the largest number of queues among the group's topics. No more consumers than that have work.
func (l *Look) queuesOfTopic() int {
	most, of := 0, map[string]int{}
	for i := range l.Group.Queues {
		if q := &l.Group.Queues[i]; !isRetry(q.Topic) && wanted(&l.Group, q.Topic) {
			of[q.Topic]++
			most = max(most, of[q.Topic])
		}
	}
	return most
}

// wanted reports whether the group subscribes to a topic. It may have offsets in topics that it no longer reads.
func wanted(g *inspect.Group, topic string) bool {
	return len(g.Subscriptions) == 0 || slices.ContainsFunc(g.Subscriptions,
		func(s inspect.Subscription) bool { return s.Topic == topic })
}

func compareRefs(a, b trail.QueueRef) int {
	return cmp.Or(strings.Compare(a.Topic, b.Topic), strings.Compare(a.Broker, b.Broker),
		cmp.Compare(a.QueueID, b.QueueID))
}

// Pull is when a member pulled a queue last, by its own clock.
type Pull struct {
	Queue    trail.QueueRef
	AtMillis int64
}

// ClockOf says how far a member's clock is ahead: both it and the broker know when it pulled a queue last. One of the
// two may know a newer pull already, so the smallest difference counts.
func ClockOf(g *inspect.Group, client string, pulls []Pull) (micros int64, known bool) {
	for _, p := range pulls {
		for i := range g.Queues {
			q := &g.Queues[i]
			if refOf(q) != p.Queue || q.Client != client || q.LastPull == 0 || p.AtMillis == 0 {
				continue
			}
			if d := (p.AtMillis - q.LastPull) * 1000; !known || abs(d) < abs(micros) {
				micros, known = d, true
			}
		}
	}
	return micros, known
}
