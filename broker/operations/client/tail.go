package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
)

// toolsGroup is the consumer group that RocketMQ's tools use to browse messages. No offsets are
// committed for it.
const toolsGroup = "TOOLS_CONSUMER"

const (
	pullMessages         = 32
	pollInterval         = 200 * time.Millisecond
	retryInterval        = time.Second
	routeRefreshInterval = 30 * time.Second // route refresh interval, as in RocketMQ clients
)

// Message is a message read from a broker. Its bytes are valid until the next message is requested.
type Message struct {
	message.View
	BrokerGroup string
}

// Filter selects messages. The zero value matches all messages.
type Filter struct {
	Tags []string // a message must have one of these tags
	Key  string
}

// Matches reports whether v matches the filter.
func (f *Filter) Matches(v message.View) bool {
	props := v.Properties()
	if len(f.Tags) > 0 && !slices.Contains(f.Tags, string(message.Property(props, message.PropTags))) {
		return false
	}
	return f.Key == "" || message.HasKey(string(message.Property(props, message.PropKeys)), f.Key)
}

// expression returns the tags as a subscription expression.
func (f *Filter) expression() string {
	if len(f.Tags) == 0 {
		return "*"
	}
	return strings.Join(f.Tags, " || ")
}

// Tail reads all queues of a topic in the order in which their messages were stored.
type Tail struct {
	Filter
	cluster    Cluster
	topic      string
	brokers    []*brokerGroup
	queues     []*queueCursor
	lastLookup time.Time // time of the last route lookup
	skip       int64     // messages still to skip, so that only the last Start.Last are delivered
	since      int64     // older messages are skipped; Unix milliseconds
}

// queueCursor is the read position in one queue.
type queueCursor struct {
	broker    *brokerGroup
	id        int32
	next, end int64
	views     []message.View // messages that were fetched but not yet delivered

	// After a restore or a promotion, the offsets below next can belong to new messages. Those are stored after newest.
	newest int64 // the latest store time among the fetched messages, in Unix milliseconds
	reread int64 // the messages below this offset are fetched for the second time, unless they are newer than before
	before int64 // the value of newest when that began
}

// NewTail looks up the topic's queues and positions each one according to from.
func NewTail(c Cluster, topic string, from Start, f Filter) (*Tail, error) {
	t := &Tail{Filter: f, cluster: c, topic: topic}
	if !from.Time.IsZero() {
		t.since = from.Time.UnixMilli()
	}
	added, err := t.lookupQueues()
	if err != nil {
		return nil, err
	}
	if len(t.queues) == 0 {
		return nil, fmt.Errorf("topic %s has no readable queues", topic)
	}
	err = t.fetchEnds()
	for i := 0; err == nil && i < len(added); i++ {
		err = t.seek(added[i], from)
	}
	if from.Last > 0 {
		t.skip -= from.Last
	}
	return t, err
}

// lookupQueues looks up the topic and adds any new queues.
func (t *Tail) lookupQueues() (added []*queueCursor, err error) {
	t.lastLookup = time.Now()
	all, err := t.cluster.brokerGroups(t.topic)
	if err != nil {
		return nil, err
	}
	for _, broker := range all {
		i := slices.IndexFunc(t.brokers, func(k *brokerGroup) bool { return k.group == broker.group })
		if i < 0 {
			i = len(t.brokers)
			t.brokers = append(t.brokers, &brokerGroup{group: broker.group})
		}
		known := t.brokers[i]
		known.addrs = broker.addrs
		for ; known.read < broker.read; known.read++ {
			added = append(added, &queueCursor{broker: known, id: known.read})
		}
	}
	t.queues = append(t.queues, added...)
	return added, nil
}

// refresh updates the queues' end offsets and periodically looks for new queues, which are read
// from their first message.
func (t *Tail) refresh() error {
	if time.Since(t.lastLookup) >= routeRefreshInterval {
		if _, err := t.lookupQueues(); err != nil {
			return err
		}
	}
	return t.fetchEnds()
}

// Close closes the connections.
func (t *Tail) Close() {
	for _, broker := range t.brokers {
		broker.client.Close()
	}
}

// seek sets the starting offset of q.
func (t *Tail) seek(q *queueCursor, from Start) (err error) {
	topic, queue := field("topic", t.topic), number("queueId", q.id)
	switch {
	case from.End:
		q.next, q.newest = q.end, time.Now().UnixMilli()
	case !from.Time.IsZero():
		q.next, err = q.broker.number(wire.OffsetByTimestamp, "offset", topic, queue,
			number("timestamp", from.Time.UnixMilli()))
	default:
		q.next, err = q.broker.number(wire.MinOffset, "offset", topic, queue)
	}
	if from.Last > 0 {
		q.next = max(q.next, q.end-from.Last)
		t.skip += q.end - q.next
	}
	return err
}

// rewind moves each queue back to the first message that was stored after those that it has fetched.
func (t *Tail) rewind() error {
	for _, q := range t.queues {
		if q.newest == 0 {
			continue
		}
		first, err := q.broker.number(wire.OffsetByTimestamp, "offset", field("topic", t.topic), number("queueId", q.id),
			number("timestamp", q.newest+1))
		if err != nil {
			return err
		}
		if first < q.next {
			q.next, q.reread, q.before = first, max(q.reread, q.next), q.newest
		}
	}
	return nil
}

// fetchEnds fetches each queue's current end offset. Messages stored later are not delivered until
// the next call.
func (t *Tail) fetchEnds() error {
	for _, broker := range t.brokers {
		err := broker.connect()
		if err != nil {
			return err
		}
		pending := map[int32]*queueCursor{}
		for _, q := range t.queues {
			if q.broker != broker {
				continue
			}
			opaque, err := broker.client.Start(wire.MaxOffset, []rpc.Field{field("topic", t.topic), number("queueId",
				q.id)},
				nil)
			if err != nil {
				return err
			}
			pending[opaque] = q
		}
		for range len(pending) {
			f, err := broker.client.Next()
			if err != nil {
				return err
			}
			if f.Code != service.CodeSuccess {
				err = brokerError(f)
				broker.client.Close() // discard the outstanding responses, so they are not mistaken for later ones
				return err
			}
			if q := pending[f.Opaque]; q != nil {
				q.end, err = f.Int("offset", 0)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// Each calls handle for each message up to the queues' end offsets. It stops early if ctx is
// canceled or handle returns false.
func (t *Tail) Each(ctx context.Context, handle func(*Message) (more bool)) error {
	for {
		m, err := t.oldest(ctx)
		if m == nil || err != nil || !handle(m) {
			return err
		}
	}
}

// Follow is like Each, but keeps waiting for new messages. It retries while a broker is
// unavailable, and calls onError once per outage and for each new reason that a broker gives.
func (t *Tail) Follow(ctx context.Context, handle func(*Message) (more bool), onError func(error)) error {
	more, reported := true, "" // reported is empty unless a broker is unavailable
	for {
		var err error
		if reported == "" { // otherwise the offsets must be checked first
			err = t.Each(ctx, func(m *Message) bool { more = handle(m); return more })
		}
		if err == nil && more && wait(ctx, pollInterval) {
			t.skip = 0 // retention may have deleted some of the counted messages
			err = t.refresh()
		}
		if err == nil && reported != "" {
			err = t.rewind()
		}
		switch {
		case !more || ctx.Err() != nil:
			return nil
		case err == nil:
			reported = ""
		case !isTransient(err):
			return err
		default:
			if _, broken := errors.AsType[net.Error](err); reported == "" || !broken && reported != err.Error() {
				onError(err)
				reported = err.Error()
			}
			wait(ctx, retryInterval)
		}
	}
}

// isTransient reports whether a retry may succeed. That is assumed for connection errors, and for responses that
// say that the broker is busy, is unavailable or lost its leader during the request. A response that cannot be parsed
// is not transient.
func isTransient(err error) bool {
	var r *admin.BrokerError
	if !errors.As(err, &r) {
		return !errors.Is(err, errMalformed)
	}
	return r.Code == service.CodeServiceNotAvailable || r.Code == service.CodeSystemBusy ||
		strings.HasPrefix(r.Text, service.OutcomeUnknown)
}

var errMalformed = errors.New("cannot parse the broker's response")

// wait sleeps for d. It returns false if ctx is canceled first.
func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// oldest returns the next matching message across all queues, or nil if they are all exhausted.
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
		// Check the store time again, because a lookup by time returns the offset of the last message if all messages
		// are older than t.since.
		if v.StoreTime() >= t.since && t.Matches(v) {
			return &Message{v, first.broker.group}, nil
		}
	}
	return nil, nil
}

// fill pulls more messages for q if its buffer is empty.
func (t *Tail) fill(ctx context.Context, q *queueCursor) error {
	for len(q.views) == 0 && q.next < q.end && ctx.Err() == nil {
		expression := t.expression()
		if t.skip > 0 { // the skip count includes messages that do not match
			expression = "*"
		}
		f, err := q.broker.do(wire.PullMessage, nil, field("consumerGroup", toolsGroup), field("topic", t.topic),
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
			q.views = slices.DeleteFunc(q.views, func(v message.View) bool {
				q.newest = max(q.newest, v.StoreTime())
				return v.QueueOffset() < q.reread && v.StoreTime() <= q.before
			})
		case f.Code == service.CodePullNotFound:
			q.end = q.next // the replica that responded does not have the message yet
			return nil
		case f.Code == service.CodeNoPermission:
			return fmt.Errorf("%w; browsing needs Sub on the topic and on Group:%s, so pass --group with one of your groups, or use contrail message grep",
				brokerError(f), toolsGroup)
		case f.Code != service.CodePullRetryImmediately && f.Code != service.CodePullOffsetMoved:
			return brokerError(f)
		}
		q.next = next
	}
	return nil
}

// viewsOf copies a response body and splits it into messages.
func viewsOf(body []byte) (all []message.View, err error) {
	for rest := slices.Clone(body); len(rest) > 0; {
		v, err := message.Parse(rest)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errMalformed, err)
		}
		all, rest = append(all, v), rest[len(v):]
	}
	return all, nil
}

// Start specifies where to start reading. The zero value is the oldest retained message.
type Start struct {
	End  bool
	Last int64 // start this many messages before the end
	Time time.Time
}

var errStart = errors.New("must be beginning, end, -100 (the last 100 messages) or a time such as " +
	parse.TimeExamples)

// ParseStart parses the value of --from.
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
		return s, fmt.Errorf("%s is in the future (it is now %s)", s.Time.Format(time.DateTime), now.Format(time.DateTime))
	}
	return s, nil
}
