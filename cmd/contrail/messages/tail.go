package messages

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// lookingGroup is in whose name RocketMQ's tools look at messages. Nothing waits for it.
const lookingGroup = "TOOLS_CONSUMER"

const (
	pullMessages = 32
	followEvery  = 200 * time.Millisecond
	awayEvery    = time.Second
	findEvery    = 30 * time.Second // as clients do
)

// Message is one that was read; its bytes are good until the next one is asked for.
type Message struct {
	message.View
	BrokerGroup string
}

// Filter chooses messages; the zero value takes all.
type Filter struct {
	Tags []string // one of them
	Key  string
}

// Has says whether a message is chosen.
func (f *Filter) Has(v message.View) bool {
	run := v.Properties()
	if len(f.Tags) > 0 && !slices.Contains(f.Tags, string(message.Property(run, message.PropTags))) {
		return false
	}
	return f.Key == "" || message.HasKey(string(message.Property(run, message.PropKeys)), f.Key)
}

// expression is the tags as brokers choose by them.
func (f *Filter) expression() string {
	if len(f.Tags) == 0 {
		return "*"
	}
	return strings.Join(f.Tags, " || ")
}

// Tail reads all queues of a topic in the order in which their messages were stored.
type Tail struct {
	Filter
	cluster Cluster
	topic   string
	places  []*place
	queues  []*tailed
	found   time.Time // when the queues were looked for
	skip    int64     // messages that come before the last ones that are wanted
	since   int64     // ms: older ones are not wanted
}

// tailed is a queue.
type tailed struct {
	at        *place
	id        int32
	next, end int64
	views     []message.View // read and not given yet
}

// NewTail finds the queues, and where to begin in each.
func NewTail(c Cluster, topic string, from Start, f Filter) (*Tail, error) {
	t := &Tail{Filter: f, cluster: c, topic: topic}
	if !from.Time.IsZero() {
		t.since = from.Time.UnixMilli()
	}
	added, err := t.find()
	if err != nil {
		return nil, err
	}
	if len(t.queues) == 0 {
		return nil, fmt.Errorf("topic %s gives no messages: it has no queue that may be read", topic)
	}
	err = t.ends()
	for i := 0; err == nil && i < len(added); i++ {
		err = t.begin(added[i], from)
	}
	if from.Last > 0 {
		t.skip -= from.Last
	}
	return t, err
}

// find adds the queues that are not known yet.
func (t *Tail) find() (added []*tailed, err error) {
	t.found = time.Now()
	all, err := t.cluster.places(t.topic)
	if err != nil {
		return nil, err
	}
	for _, at := range all {
		i := slices.IndexFunc(t.places, func(k *place) bool { return k.group == at.group })
		if i < 0 {
			i = len(t.places)
			t.places = append(t.places, &place{group: at.group})
		}
		known := t.places[i]
		known.addrs = at.addrs
		for ; known.read < at.read; known.read++ {
			added = append(added, &tailed{at: known, id: known.read})
		}
	}
	t.queues = append(t.queues, added...)
	return added, nil
}

// again is ends for who follows. Queues that were added meanwhile are read from their first message.
func (t *Tail) again() error {
	if time.Since(t.found) >= findEvery {
		if _, err := t.find(); err != nil {
			return err
		}
	}
	return t.ends()
}

// Close ends the connections.
func (t *Tail) Close() {
	for _, at := range t.places {
		at.client.Close()
	}
}

// begin places a queue.
func (t *Tail) begin(q *tailed, from Start) (err error) {
	topic, queue := field("topic", t.topic), number("queueId", q.id)
	switch {
	case from.End:
		q.next = q.end
	case !from.Time.IsZero():
		q.next, err = q.at.number(wire.OffsetByTimestamp, "offset", topic, queue,
			number("timestamp", from.Time.UnixMilli()))
	default:
		q.next, err = q.at.number(wire.MinOffset, "offset", topic, queue)
	}
	if from.Last > 0 {
		q.next = max(q.next, q.end-from.Last)
		t.skip += q.end - q.next
	}
	return err
}

// ends asks where the queues end now; what is stored later is not given until it is asked again.
func (t *Tail) ends() error {
	for _, at := range t.places {
		err := at.connect()
		if err != nil {
			return err
		}
		asked := map[int32]*tailed{}
		for _, q := range t.queues {
			if q.at != at {
				continue
			}
			opaque, err := at.client.Start(wire.MaxOffset, []rpc.Field{field("topic", t.topic), number("queueId",
				q.id)},
				nil)
			if err != nil {
				return err
			}
			asked[opaque] = q
		}
		for range len(asked) {
			f, err := at.client.Next()
			if err != nil {
				return err
			}
			if f.Code != service.CodeSuccess {
				err = refusalOf(f)
				at.client.Close() // the other answers are not to be taken for those of the next question
				return err
			}
			if q := asked[f.Opaque]; q != nil {
				q.end, err = f.Int("offset", 0)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Each gives the messages up to the queues' ends, until ctx ends or give is false.
func (t *Tail) Each(ctx context.Context, give func(*Message) (more bool)) error {
	for {
		m, err := t.oldest(ctx)
		if m == nil || err != nil || !give(m) {
			return err
		}
	}
}

// Follow is Each, and goes on with what comes. A broker that is away is waited for, and trouble is told once.
func (t *Tail) Follow(ctx context.Context, give func(*Message) (more bool), trouble func(error)) error {
	more, away := true, false
	for {
		err := t.Each(ctx, func(m *Message) bool { more = give(m); return more })
		if err == nil && more && wait(ctx, followEvery) {
			t.skip = 0 // fewer than were counted: retention took some
			err = t.again()
		}
		switch {
		case !more || ctx.Err() != nil:
			return nil
		case err == nil:
			away = false
		case !passes(err):
			return err
		default:
			if !away {
				trouble(err)
			}
			away = true
			wait(ctx, awayEvery)
		}
	}
}

// passes says that an error is of a broker that is away or has no leader at the moment.
func passes(err error) bool {
	var r *admin.Refusal
	return !errors.As(err, &r) || r.Code == service.CodeServiceNotAvailable || r.Code == service.CodeSystemBusy
}

// wait is false when ctx ended.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// oldest is the next message of all queues; nil: all are at their ends.
func (t *Tail) oldest(ctx context.Context) (*Message, error) {
	for ctx.Err() == nil {
		for _, q := range t.queues {
			if err := t.fill(ctx, q); err != nil {
				return nil, err
			}
		}
		first := nextOf(t.queues)
		if first == nil {
			return nil, nil
		}
		v := first.views[0]
		first.views = first.views[1:]
		if t.skip > 0 {
			t.skip--
			continue
		}
		if v.StoreTime() >= t.since && t.Has(v) { // where all are older, brokers give the last one's offset
			return &Message{v, first.at.group}, nil
		}
	}
	return nil, nil
}

// fill reads more of a queue when all that was read is given.
func (t *Tail) fill(ctx context.Context, q *tailed) error {
	for len(q.views) == 0 && q.next < q.end && ctx.Err() == nil {
		expression := t.expression()
		if t.skip > 0 { // they are counted
			expression = "*"
		}
		f, err := q.at.do(wire.PullMessage, nil, field("consumerGroup", lookingGroup), field("topic", t.topic),
			number("queueId", q.id), number("queueOffset", q.next), number("maxMsgNums", pullMessages),
			number("sysFlag", service.PullSubscription), field("commitOffset", "0"), field("suspendTimeoutMillis", "0"),
			field("subscription", expression), field("subVersion", "0"), field("expressionType", "TAG"))
		if err != nil {
			return err
		}
		next, err := f.Int("nextBeginOffset", q.next)
		switch {
		case err != nil:
			return err
		case f.Code == service.CodeSuccess:
			q.views, err = viewsOf(f.Body)
			if err != nil {
				return err
			}
		case f.Code == service.CodePullNotFound:
			q.end = q.next // a member that has not got it yet answered
			return nil
		case f.Code != service.CodePullRetryImmediately && f.Code != service.CodePullOffsetMoved:
			return refusalOf(f)
		}
		q.next = next
	}
	return nil
}

// viewsOf copies the messages of an answer.
func viewsOf(body []byte) (all []message.View, err error) {
	for rest := slices.Clone(body); len(rest) > 0; {
		v, err := message.Parse(rest)
		if err != nil {
			return nil, fmt.Errorf("the broker's answer is not understood: %w", err)
		}
		all, rest = append(all, v), rest[len(v):]
	}
	return all, nil
}

// Start is where reading begins; the zero value is the first message that is kept.
type Start struct {
	End  bool
	Last int64 // messages before the end
	Time time.Time
}

var errStart = errors.New("must be beginning, end, -100 (the last 100 messages) or a time such as " +
	parse.TimeExamples)

// ParseStart reads what --from says.
func ParseStart(text string, now time.Time) (s Start, err error) {
	switch text {
	case "", "beginning", "begin", "start", "earliest":
		return s, nil
	case "end", "latest", "now":
		return Start{End: true}, nil
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && strings.HasPrefix(text, "-") {
		return Start{Last: -n, End: n == 0}, nil
	}
	s.Time, err = parse.Time(text, now)
	if err != nil {
		return s, errStart
	}
	if s.Time.After(now) {
		return s, fmt.Errorf("%s is in the future: it is %s", s.Time.Format(time.DateTime), now.Format(time.DateTime))
	}
	return s, nil
}
