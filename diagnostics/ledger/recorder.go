package ledger

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Limits of one bucket.
const (
	maxChanges    = 1000
	maxFailures   = 32 // pairs of a topic and a tag, for each group
	maxDeletions  = 8  // topics, for each group
	maxRejections = 8  // codes, for each topic or group
	maxRefused    = 1000
	maxValue      = 128 // bytes of a tag or another string that a client chose
	maxReason     = 400 // bytes
)

// deletedEarly is the code of the event about messages that the size limit deleted.
const deletedEarly = "deleted-early"

// longStall is the length of a broker stall that invalidates a bucket, because consumers would appear to have paused.
const longStall = 2 * time.Second

// A Recorder accumulates rows into the current bucket, whatever their timestamps. The caller must pass a delivery
// before its acknowledgement.
type Recorder struct {
	frame  Frame // the current bucket, without its topics and groups
	topics map[string]*Topic
	groups map[string]*group
	joined map[[2]string]int64 // when the consumers that may still have a short session joined, by group and ID

	arrived map[string]bool // the groups that a consumer joined in the current bucket

	consumers, queues, spans, refused int // in use, for the limits
	stalled                           bool
	timed                             func(*Consumer, Hold) // if not nil, it receives each sample; see Replay
}

type group struct {
	Group     // the current bucket, without its consumers and queues
	consumers map[string]*Consumer
	queues    map[trail.QueueRef]*queue
	// onlyArrived reports that the group is idle, and is in the current bucket because a consumer has joined.
	onlyArrived bool
}

var _ trail.TallySink = (*Recorder)(nil)

// NewRecorder returns an empty Recorder.
func NewRecorder() *Recorder {
	return &Recorder{topics: map[string]*Topic{}, groups: map[string]*group{}, joined: map[[2]string]int64{},
		arrived: map[string]bool{}}
}

func clip(s string) string { return s[:min(len(s), maxValue)] }

func (r *Recorder) group(name string) *group {
	g := r.groups[name]
	if g == nil {
		g = &group{Group: Group{Name: strings.Clone(name)}, consumers: map[string]*Consumer{},
			queues: map[trail.QueueRef]*queue{}}
		r.groups[g.Name] = g
	}
	return g
}

// consumer returns nil at the limit, and for a client that has reconnected and not yet sent its ID.
func (r *Recorder) consumer(g *group, id string) *Consumer {
	c := g.consumers[clip(id)]
	if c == nil && id != "" {
		if r.consumers >= MaxConsumers {
			r.frame.Untracked++
			return nil
		}
		c = &Consumer{ID: strings.Clone(clip(id))}
		g.consumers[c.ID] = c
		r.consumers++
	}
	return c
}

// Event implements trail.Sink.
func (r *Recorder) Event(e *trail.Event) {
	count := func(field string) int64 {
		n, _ := strconv.ParseInt(e.Detail[field], 10, 64)
		return n
	}
	change := Change{AtMicros: e.AtMicros, Code: e.Code(), Group: e.Group, Topic: e.Topic, By: e.Detail["by"]}
	switch change.Code {
	case trail.BrokerStalled, trail.LogReplayed:
		s, ok := trail.StallOf(e)
		r.stalled = r.stalled || ok && s.To-s.From >= longStall.Microseconds()
		return
	case trail.ConsumerJoined, trail.ConsumerLeft:
		r.membership(e)
		return
	case trail.UnreadDeleted, trail.UnreadLiteDeleted:
		r.group(e.Group).addDeletion(e.Topic, count("messages"))
		return
	case deletedEarly:
		if t := r.topic(e.Topic); t != nil {
			t.DeletedEarly = true
		}
		return
	case trail.TopicChanged, RetentionChanged:
		change.Text = inspect.Cut(e.Detail["changes"], maxReason)
		change.KeptFor = time.Duration(count("keptForMillis")) * time.Millisecond
		change.KeepFor = time.Duration(count("keepForMillis")) * time.Millisecond
	case trail.TopicDeleted: // if it is created again, its offsets start at 0
		r.forget(func(q trail.QueueRef) bool { return q.Topic == e.Topic })
	case trail.OffsetsReset:
		r.group(e.Group).Flow.Skipped += count("messagesSkipped")
		change.Rewound = count("messagesAgain") > 0
		change.Skipped = count("messagesSkipped") > 0
	case trail.SubscriptionChanged:
		change.From, change.To = e.Detail["from"], e.Detail["to"]
	case trail.ChangePosted:
		change.Text = inspect.Cut(e.Text, maxReason)
	case trail.GroupChanged:
		change.Text = inspect.Cut(e.Detail["changes"], maxReason)
	case trail.GroupDeleted:
	default:
		return
	}
	if len(r.frame.Changes) == maxChanges {
		r.frame.Untracked++
		return
	}
	r.frame.Changes = append(r.frame.Changes, change)
}

func (g *group) addDeletion(topic string, messages int64) {
	g.Flow.Expired += messages
	if i := slices.IndexFunc(g.Deleted, func(d Deletion) bool { return d.Topic == topic }); i >= 0 {
		g.Deleted[i].Messages += messages
	} else if len(g.Deleted) < maxDeletions {
		g.Deleted = append(g.Deleted, Deletion{topic, messages})
	}
}

func (r *Recorder) membership(e *trail.Event) {
	key := [2]string{e.Group, clip(e.Client)}
	switch at, known := r.joined[key]; {
	case e.Code() == trail.ConsumerJoined && !known && len(r.joined) < MaxConsumers:
		r.joined[key], r.arrived[e.Group] = e.AtMicros, true
	case e.Code() == trail.ConsumerLeft && known:
		delete(r.joined, key)
		g := r.group(e.Group)
		g.Sessions = append(g.Sessions, Session{key[1], at, e.AtMicros})
	}
}

// Refuse counts rejected requests of a group's consumers.
func (r *Recorder) Refuse(group string, x Rejection) {
	r.refused++
	if r.refused > maxRefused { // the names come from clients, and the groups need not exist
		r.frame.Untracked++
		return
	}
	g := r.group(clip(group))
	g.Refusals = AddRejection(g.Refusals, x)
}

// AddRejection merges x into a list that has one element for each code.
func AddRejection(all []Rejection, x Rejection) []Rejection {
	x.Reason = inspect.Cut(x.Reason, maxReason)
	i := slices.IndexFunc(all, func(other Rejection) bool { return other.Code == x.Code })
	if i < 0 && len(all) < maxRejections {
		return append(all, x)
	}
	if i < 0 {
		all[len(all)-1].Count += x.Count
	} else {
		all[i].Count, all[i].Reason = all[i].Count+x.Count, x.Reason
	}
	return all
}

// Untracked counts rows that the caller had to drop.
func (r *Recorder) Untracked(rows int) { r.frame.Untracked += rows }

// Retries records a group's retries in one broker group. The caller must then pass state to Observe.
func (r *Recorder) Retries(state *inspect.Group, x inspect.Retries) {
	if x != (inspect.Retries{}) && !state.System {
		r.group(state.Name).Retries.Add(x)
	}
}

// RetriesBehind records that the counts passed to Retries are lower bounds.
func (r *Recorder) RetriesBehind() { r.frame.RetriesBehind = true }

// Report adds a consumer's report to the current bucket.
func (r *Recorder) Report(report Report) { r.frame.Reports = append(r.frame.Reports, report) }

// Active returns the groups that had rows or a new consumer in this bucket, or something to report in the last.
func (r *Recorder) Active() []string {
	names := slices.Collect(maps.Keys(r.groups))
	for name := range r.arrived {
		if r.groups[name] == nil {
			names = append(names, name)
		}
	}
	return names
}

// Close ends the current bucket at endMicros and returns its frame. The caller must first pass the current state of
// every active group to Observe. complete lists the broker groups whose rows were all recorded on time.
func (r *Recorder) Close(endMicros int64, complete []string) Frame {
	f := r.frame
	f.EndMicros = endMicros
	if !r.stalled {
		f.Brokers = complete
	}
	for _, name := range slices.Sorted(maps.Keys(r.topics)) {
		f.Topics = append(f.Topics, *r.topics[name])
	}
	for _, name := range slices.Sorted(maps.Keys(r.groups)) {
		g := r.groups[name]
		out, any := r.closeGroup(g)
		if any {
			f.Groups = append(f.Groups, out)
		}
		if len(g.queues) == 0 && (!any || g.onlyArrived) {
			delete(r.groups, name)
		}
	}
	clear(r.topics)
	clear(r.arrived)
	maps.DeleteFunc(r.joined, func(_ [2]string, at int64) bool { return endMicros-at > (ShortSession - Step).Microseconds() })
	r.frame, r.refused, r.stalled = Frame{}, 0, false
	return f
}

// closeGroup returns the group's part of the frame, and reports whether there is anything in it.
func (r *Recorder) closeGroup(g *group) (out Group, any bool) {
	out, g.Group = g.Group, Group{Name: g.Name}
	for _, q := range g.queues {
		if row := r.closeQueue(g, q); row.Flow != (Flow{}) || row.Unacknowledged+row.Unsubscribed > 0 {
			out.Queues = append(out.Queues, row)
		}
	}
	slices.SortFunc(out.Queues, func(a, b Queue) int { return trail.CompareQueues(a.QueueRef, b.QueueRef) })
	for id, c := range g.consumers {
		if c.ConnectedMicros > 0 || c.Flow != (Flow{}) || c.InFlight > 0 {
			out.Consumers = append(out.Consumers, *c)
		}
		if c.InFlight == 0 { // otherwise spans refer to it
			delete(g.consumers, id)
			r.consumers--
		}
		c.ConnectedMicros, c.Flow, c.Hold, c.InFlight, c.OldestMicros = 0, Flow{}, Hold{}, 0, 0
	}
	slices.SortFunc(out.Consumers, func(a, b Consumer) int { return cmp.Compare(a.ID, b.ID) })
	return out, len(out.Queues)+len(out.Failures)+len(out.Refusals)+len(out.Sessions) > 0 || out.Flow != Flow{} ||
		out.Retries.Scheduled > 0 || out.State != nil && (unusual(out.State) || r.arrived[g.Name])
}

// unusual reports whether a group's state must be in the frame even without traffic.
func unusual(g *inspect.Group) bool {
	return g.Online && !g.Consistent || len(g.SharedIDs)+len(g.Pauses) > 0
}

// Forget discards the state of a broker group's queues. The caller uses it after rows were missed, and when the
// node stops leading the broker group.
func (r *Recorder) Forget(broker string) {
	r.forget(func(q trail.QueueRef) bool { return q.Broker == broker })
}

func (r *Recorder) forget(matches func(trail.QueueRef) bool) {
	for _, g := range r.groups {
		for ref, q := range g.queues {
			if matches(ref) {
				r.removeQueue(g, q)
			}
		}
	}
}
