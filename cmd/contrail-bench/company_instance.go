package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

const (
	rebalanceInterval = 20 * time.Second
	sendTimeout       = 3 * time.Second
	retryShare        = 0.005 // of the first attempts
)

// An instance is a simulated process of an application, with the timers of a Java producer and push consumer. Instead of
// rebalancing, the application's nth instance always takes the nth share of the queues.
type instance struct {
	*companyLoad
	app        *application
	id         string
	ctx        context.Context
	cancel     context.CancelFunc
	nameServer *link
	leaders    []*link // by broker group
	replicas   []*link // including the leaders
	heartbeat  []byte
	queues     []*heldQueue
}

// A heldQueue is a queue that an instance reads for one group.
type heldQueue struct {
	companyGroup
	leader *link
	fields string       // that identify the group and the queue
	next   atomic.Int64 // -1 until the stored offset is known
}

// connect opens the connections of the application's nth instance, from a loopback address of its own.
func (c *companyLoad) connect(ctx context.Context, app *application, nth int) (in *instance, err error) {
	host := c.hosts.Add(1)
	ip := net.IPv4(127, 30, byte(host/250), byte(1+host%250))
	in = &instance{companyLoad: c, app: app, id: fmt.Sprintf("%s@%d#%d", ip, 1000+host, rand.Int64())}
	in.ctx, in.cancel = context.WithCancel(ctx)
	dial := func(addr string) *link {
		l, dialErr := dialLink(in.ctx, ip, addr, c.fail)
		if dialErr != nil {
			err = dialErr
		}
		return l
	}
	in.nameServer = dial(c.nameServers[int(host)%len(c.nameServers)])
	for _, addrs := range c.brokers {
		for _, addr := range addrs {
			in.replicas = append(in.replicas, dial(addr))
		}
		in.leaders = append(in.leaders, in.replicas[len(in.replicas)-len(addrs)])
	}
	if err != nil {
		in.cancel()
		return nil, err
	}
	var consumers []string
	for _, g := range app.groups {
		const subscription = `{"topic":%q,"subString":"*","expressionType":"TAG","subVersion":1}`
		retries := companyGroup{g.name, message.RetryPrefix + g.name}
		consumers = append(consumers, fmt.Sprintf(`{"groupName":%q,"consumeType":"CONSUME_PASSIVELY","messageModel":"CLUSTERING",`+
			`"consumeFromWhere":"CONSUME_FROM_LAST_OFFSET","subscriptionDataSet":[`+subscription+`,`+subscription+`]}`,
			g.name, g.topic, retries.topic))
		in.takeShare(g, companyQueues, nth)
		in.takeShare(retries, 1, nth)
	}
	in.heartbeat = fmt.Appendf(nil, `{"clientID":%q,"producerDataSet":[{"groupName":"PID_%s"}],"consumerDataSet":[%s]}`,
		in.id, app.name, strings.Join(consumers, ","))
	return in, nil
}

func (in *instance) takeShare(g companyGroup, queuesPerBroker, nth int) {
	all := len(in.leaders) * queuesPerBroker
	for i := range all {
		if i*in.app.instances/all == nth {
			q := &heldQueue{companyGroup: g, leader: in.leaders[i/queuesPerBroker],
				fields: fmt.Sprintf(`"consumerGroup":%q,"topic":%q,"queueId":"%d"`, g.name, g.topic, i%queuesPerBroker)}
			q.next.Store(-1)
			in.queues = append(in.queues, q)
		}
	}
}

// announce sends the first heartbeats.
func (in *instance) announce() error {
	for _, l := range in.replicas {
		code, err := l.call(in.ctx, wire.Heartbeat, "", in.heartbeat)
		if err != nil || code != 0 {
			return fmt.Errorf("heartbeat of %s: code %d, %v", in.app.name, code, err)
		}
	}
	return nil
}

// consume starts to read the queues, and starts the timers.
func (in *instance) consume() {
	for _, q := range in.queues {
		q.leader.request(wire.QueryConsumerOffset, q.fields, nil, func(f *wire.Frame) {
			offset, _ := f.Int("offset", 0) // a group without one starts at 0
			q.next.Store(offset)
			in.pull(q)
		})
	}
	ignore := func(*wire.Frame) {}
	go in.every(commitInterval, in.commit)
	go in.every(rebalanceInterval, func() {
		for _, g := range in.app.groups {
			for range 2 { // for its topic and for its retries
				in.anyLeader().request(wire.ConsumerList, fmt.Sprintf(`"consumerGroup":%q`, g.name), nil, ignore)
			}
		}
	})
	go in.every(heartbeatInterval, func() {
		for _, l := range in.replicas {
			l.request(wire.Heartbeat, "", in.heartbeat, ignore)
		}
		route := func(topic string) {
			in.nameServer.request(wire.RouteInfo, fmt.Sprintf(`"topic":%q`, topic), nil, ignore)
		}
		for _, t := range in.app.topics {
			route(t.name)
		}
		for _, g := range in.app.groups {
			route(g.topic)
			route(message.RetryPrefix + g.name)
		}
	})
}

func (in *instance) anyLeader() *link { return in.leaders[rand.IntN(len(in.leaders))] }

// every calls f at an interval, starting at a random time within the first, until the instance stops.
func (in *instance) every(interval time.Duration, f func()) {
	for wait := rand.N(interval); sleep(in.ctx, wait) == nil; wait = interval {
		f()
	}
}

func (in *instance) commit() {
	for _, q := range in.queues {
		if next := q.next.Load(); next >= 0 {
			q.leader.request(wire.UpdateConsumerOffset, fmt.Sprintf(`%s,"commitOffset":"%d"`, q.fields, next), nil, nil)
		}
	}
}

func (in *instance) pull(q *heldQueue) {
	const commitAndWait = 3
	fields := fmt.Sprintf(`%s,"queueOffset":"%[2]d","commitOffset":"%[2]d","sysFlag":"%d","maxMsgNums":"%d",`+
		`"suspendTimeoutMillis":"%d","subVersion":"1","expressionType":"TAG"`,
		q.fields, q.next.Load(), commitAndWait, pullMessages, pullHold.Milliseconds())
	q.leader.request(wire.PullMessage, fields, nil, func(f *wire.Frame) {
		next, err := f.Int("nextBeginOffset", -1)
		if err != nil || next < 0 {
			time.AfterFunc(errorBackoff, func() { in.pull(q) })
			return
		}
		n, err := eachMessage(f.Body, func(m message.View) { in.handle(q, m) })
		if err != nil {
			in.fail(err)
		}
		in.delivered.Add(n)
		q.next.Store(next)
		in.pull(q)
	})
}

func (in *instance) handle(q *heldQueue, m message.View) {
	if strings.HasPrefix(q.topic, message.RetryPrefix) || rand.Float64() >= retryShare {
		return
	}
	fields := fmt.Sprintf(`"group":%q,"offset":"%d","delayLevel":"0","originMsgId":%q,"originTopic":%q,"maxReconsumeTimes":"16"`,
		q.name, m.Position(), message.Property(m.Properties(), message.PropUniqKey), q.topic)
	q.leader.request(wire.SendMessageBack, fields, nil, func(*wire.Frame) {})
}

// send sends the topic's nth message, and counts it as failed unless it succeeds within sendTimeout.
func (in *instance) send(t *companyTopic, n int) {
	properties := fmt.Sprintf(`UNIQ_KEY\u0001%s%016X\u0002TAGS\u0001changed\u0002KEYS\u0001%s\u0002`, keyPrefix, keys.Add(1), t.key(n))
	fields := fmt.Sprintf(`"a":"PID_%s","b":%q,"c":"TBW102","d":"4","e":"%d","f":"0","g":"%d","h":"0","i":"%s","j":"0"`,
		in.app.name, t.name, rand.IntN(companyQueues), time.Now().UnixMilli(), properties)
	ctx, cancel := context.WithTimeout(context.Background(), sendTimeout)
	defer cancel()
	began := time.Now()
	code, err := in.anyLeader().call(ctx, wire.SendMessageV2, fields, companyBody())
	if err != nil || code != 0 {
		in.failed.Add(1)
		return
	}
	in.countSend(time.Since(began))
}

// companyBody returns a JSON order of 300 to 700 bytes, with two business IDs for the trail to index.
func companyBody() []byte {
	body := fmt.Appendf(nil, `{"orderSn":"SO%016d","userId":%d,"note":"`, rand.Int64N(1e16), 1+rand.IntN(1e6))
	const end = `"}`
	body = append(body, bodyOf(300+rand.IntN(400)-len(body)-len(end))...)
	return append(body, end...)
}

// stop commits the offsets, leaves the groups and disconnects.
func (in *instance) stop() {
	defer in.cancel()
	in.commit()
	for _, l := range in.replicas {
		for _, g := range in.app.groups {
			_, _ = l.call(in.ctx, wire.Unregister, fmt.Sprintf(`"clientID":%q,"consumerGroup":%q`, in.id, g.name), nil) // it is leaving anyway
		}
	}
}
