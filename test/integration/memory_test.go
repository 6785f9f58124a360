//go:build exhaustive

package integration

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

const (
	memoryCap   = 1 << 30
	patternTime = 3 * time.Second
	largeBody   = 4<<20 - 1024
)

// TestClientsCannotExhaustMemory runs a node and its trail engine in a 1 GiB cgroup, with no memory setting. Each
// client pattern would need more than that. It must reach the named limit instead, without any process being killed.
func TestClientsCannotExhaustMemory(t *testing.T) {
	cage := harness.NewCage(t, memoryCap)
	p := harness.Start(t, harness.Options{Trail: "embedded", Program: cage.Program, Keep: 512 << 20, Before: func(conf string) {
		text, _ := os.ReadFile(conf)
		mustWrite(t, conf, strings.Replace(string(text), "segmentBytes: 33554432, ", "", 1)) // the default needs more memory
	}})
	if got := metricOf(t, p.Console, "contrail_memory_budget_bytes", `part="total"`); got != memoryCap {
		t.Fatalf("the budget is %v", got)
	}
	for _, topic := range []string{"small", "large", "empty"} {
		p.Contrail(t, "topic", "create", topic)
	}
	p.Contrail(t, "group", "create", "g")
	testenv.Await(t, "the trail engine", func() error {
		return harness.Unless(metricOf(t, p.Console, "contrail_trail_store_up", "") == 1, "it is down")
	})
	small, large := sendFrame("small", make([]byte, 200), false), sendFrame("large", make([]byte, largeBody), false)
	tiny := binary.BigEndian.AppendUint32(nil, 23)
	tiny = append(append(append(tiny, make([]byte, 15)...), 1, 'x'), 0, 0)
	batch := sendFrame("small", bytes.Repeat(tiny, 16_000), true)
	pull := func(topic, offset, flags string) []byte {
		return requestFrame(wire.PullMessage, nil, "consumerGroup", "g", "topic", topic, "queueId", "0", "queueOffset", offset,
			"maxMsgNums", "32", "sysFlag", flags, "suspendTimeoutMillis", "60000", "subscription", "*")
	}
	pop := requestFrame(wire.PopMessage, nil, "consumerGroup", "g", "topic", "small", "queueId", "-1", "maxMsgNums", "32",
		"invisibleTime", "60000", "pollTime", "20000")
	var next string // an offset of the topic "large" that retention has not deleted
	steps := []struct {
		name, limit string
		run         func(context.Context)
	}{
		{"small sends", "pending_bytes", flood(p.Broker, 64, bytes.Repeat(small, 4000), true)},
		{"batches", "pending_bytes", flood(p.Broker, 64, bytes.Repeat(batch, 4), true)},
		{"unread pops", "", flood(p.Broker, 200, bytes.Repeat(pop, 1000), false)},
		{"gRPC sends", "pending_bytes", grpcCalls(t, p.GRPC, 32, 1500, grpcSend("small", 200))},
		{"large gRPC sends", "inbound_bytes", grpcCalls(t, p.GRPC, 32, 8, grpcSend("large", largeBody))},
		{"unread gRPC receives", "", grpcCalls(t, p.GRPC, 32, 100, grpcReceive("large"))},
		{"unread gRPC pulls", "outbound_bytes", grpcCalls(t, p.GRPC, 32, 100, grpcPull("large", &next))},
		{"gRPC long polls", "", grpcCalls(t, p.GRPC, 32, 1500, grpcReceive("empty"))},
		{"large sends", "inbound_bytes", flood(p.Broker, 300, large, true)},
		{"unread pulls", "outbound_bytes", func(ctx context.Context) {
			flood(p.Broker, 500, bytes.Repeat(pull("large", next, "4"), 100), false)(ctx)
		}},
		{"long polls", "poll_bytes", flood(p.Broker, 200, bytes.Repeat(pull("empty", "0", "6"), 1000), true)},
		{"half-sent frames", "inbound_bytes", hold(p.Broker, 500, large[:len(large)-1])},
		{"idle connections", "connection_bytes", hold(p.Broker, 10_000, sendFrame("small", make([]byte, 100_000), false))},
	}
	var all []func(context.Context)
	for _, s := range steps {
		// A limit is reached only if the clients outpace the node, with which they share the cores.
		testenv.Await(t, s.name, func() error {
			next = awaitSend(t, p.Broker, "large", largeBody)
			before := metricOf(t, p.Console, "contrail_limit_reached_total", `limit="`+s.limit+`"`)
			runPatterns(t, cage, s.name, s.run)
			return harness.Unless(s.limit == "" || metricOf(t, p.Console, "contrail_limit_reached_total", `limit="`+s.limit+`"`) > before,
				"the limit %s was not reached", s.limit)
		})
		all = append(all, s.run)
	}
	next = awaitSend(t, p.Broker, "large", largeBody)
	runPatterns(t, cage, "all together", all...)
	awaitSend(t, p.Broker, "large", largeBody)
	awaitReleased(t, p.Console)
	if testing.Verbose() {
		t.Log(p.Log())
	}
}

// TestRelayedSendsCannotExhaustMemory floods a follower, also while its leader is frozen, and a leader that cannot commit.
func TestRelayedSendsCannotExhaustMemory(t *testing.T) {
	cages := map[*harness.Node]*harness.Cage{}
	c := harness.StartCluster(t, harness.ClusterOptions{Trail: "embedded", Before: func(n *harness.Node) {
		cages[n] = harness.NewCage(t, memoryCap)
		n.Program = cages[n].Program
		t.Cleanup(n.Kill) // before the cgroup is removed
	}})
	group := harness.Groups[0]
	awaitSend(t, c.Leader(group).Brokers[group], "small", 200)
	floods := func(n *harness.Node) []func(context.Context) {
		return []func(context.Context){
			flood(n.Brokers[group], 64, bytes.Repeat(sendFrame("small", make([]byte, 200), false), 4000), true),
			flood(n.Brokers[group], 32, sendFrame("small", make([]byte, 1<<20), false), true)}
	}
	frozen := func(name string, target *harness.Node, others ...*harness.Node) {
		for _, n := range others {
			n.Signal(syscall.SIGSTOP)
			defer n.Signal(syscall.SIGCONT)
		}
		runPatterns(t, cages[target], name, floods(target)...)
	}
	frozen("through a follower", c.Followers(group)[0])
	frozen("to a frozen leader", c.Followers(group)[0], c.Leader(group))
	frozen("without a majority", c.Leader(group), c.Followers(group)...)
	for n, cage := range cages {
		awaitSend(t, n.Brokers[group], "small", 200)
		awaitReleased(t, n.Console)
		cage.Check(t, "at the end")
	}
}

func mustWrite(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

// runPatterns runs patterns of clients at the same time, and checks that no process was killed.
func runPatterns(t *testing.T, c *harness.Cage, name string, patterns ...func(context.Context)) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patternTime*time.Duration(min(len(patterns), 2)))
	defer cancel()
	var clients sync.WaitGroup
	for _, p := range patterns {
		clients.Go(func() { p(ctx) })
	}
	peak := int64(0)
	for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
		peak = max(peak, c.Anonymous(t))
	}
	clients.Wait()
	t.Logf("%s: anonymous memory peaked at %d MiB", name, peak>>20)
	c.Check(t, name)
}

// metricOf returns the value of the first series of a metric that has the given label, or 0.
func metricOf(t *testing.T, console, name, label string) (value float64) {
	t.Helper()
	var text []byte
	testenv.Await(t, "the metrics", func() error {
		r, err := http.Get("http://" + console + "/metrics")
		if err != nil {
			return err
		}
		defer r.Body.Close()
		text, err = io.ReadAll(r.Body)
		return err
	})
	for line := range strings.Lines(string(text)) {
		if series, number, _ := strings.Cut(line, "} "); strings.HasPrefix(series, name+"{") && strings.Contains(series, label) {
			value, _ = strconv.ParseFloat(strings.TrimSpace(number), 64)
			break
		}
	}
	return value
}

// awaitReleased waits until a node no longer counts the memory of clients that are gone. Other nodes stay connected.
func awaitReleased(t *testing.T, console string) {
	t.Helper()
	for _, a := range memory.NewLimits(0).Accounts() {
		testenv.Await(t, a.Name+" to be released", func() error {
			used := metricOf(t, console, "contrail_limit_used", `limit="`+a.Name+`"`)
			limit := metricOf(t, console, "contrail_limit_max", `limit="`+a.Name+`"`)
			return harness.Unless(used >= 0 && (used < limit/10 || a.Name == "heap_bytes" && used < limit), "%v of %v", used, limit)
		})
	}
}

// awaitSend waits until the node stores a message in queue 0 again, and returns its offset.
func awaitSend(t *testing.T, addr, topic string, size int) (offset string) {
	t.Helper()
	testenv.Await(t, "a send to succeed", func() error {
		c := rpc.Client{Addr: addr, Timeout: 10 * time.Second}
		defer c.Close()
		f, err := c.Do(wire.SendMessageV2, []rpc.Field{{Name: "a", Value: "p"}, {Name: "b", Value: topic},
			{Name: "c", Value: "TBW102"}, {Name: "d", Value: "4"}, {Name: "e", Value: "0"}}, make([]byte, size))
		if err != nil {
			return err
		}
		offset = f.String("queueOffset")
		return harness.Unless(f.Code == 0, "code %d: %s", f.Code, f.Remark)
	})
	return offset
}

func requestFrame(code int32, body []byte, pairs ...string) []byte {
	w := wire.Request(nil, wire.JSON, 1, code)
	for i := 0; i < len(pairs); i += 2 {
		w.String(pairs[i], pairs[i+1])
	}
	return append(w.End(len(body)), body...)
}

func sendFrame(topic string, body []byte, batch bool) []byte {
	return requestFrame(wire.SendMessageV2, body, "a", "p", "b", topic, "e", "-1", "m", strconv.FormatBool(batch),
		"i", "UNIQ_KEY\x01AC110002000018B4AAC2000000000001\x02KEYS\x01order-1\x02")
}

// connections runs use on n connections until ctx is done.
func connections(addr string, n int, use func(net.Conn)) func(context.Context) {
	return func(ctx context.Context) {
		var all sync.WaitGroup
		defer all.Wait()
		for range n {
			c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil {
				continue
			}
			_ = c.(*net.TCPConn).SetLinger(0) // discard unsent requests at the end
			context.AfterFunc(ctx, func() { c.Close() })
			all.Go(func() { use(c); <-ctx.Done() })
		}
	}
}

// flood writes the frames again and again, without waiting for the responses.
func flood(addr string, conns int, frames []byte, read bool) func(context.Context) {
	return connections(addr, conns, func(c net.Conn) {
		if read {
			go func() { _, _ = io.Copy(io.Discard, c) }()
		}
		for err := error(nil); err == nil; {
			_, err = c.Write(frames)
		}
	})
}

// hold writes b once, and leaves the connection open.
func hold(addr string, conns int, b []byte) func(context.Context) {
	return connections(addr, conns, func(c net.Conn) { _, _ = c.Write(b) })
}

// A grpcCall makes one call. done is closed when the pattern ends.
type grpcCall func(ctx context.Context, c pb.MessagingServiceClient, done <-chan struct{})

// grpcCalls keeps a number of calls running on each connection.
func grpcCalls(t *testing.T, addr string, conns, calls int, call grpcCall) func(context.Context) {
	return func(until context.Context) {
		var all sync.WaitGroup
		defer all.Wait()
		for i := range conns {
			c, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy(),
				grpc.WithStaticStreamWindowSize(64<<10))
			if err != nil {
				t.Error(err)
				return
			}
			context.AfterFunc(until, func() { c.Close() })
			// The calls have no deadline, because a short one would be rejected.
			ctx := metadata.AppendToOutgoingContext(context.Background(), "x-mq-client-id", fmt.Sprint("client-", i))
			for range calls {
				all.Go(func() {
					for until.Err() == nil {
						call(ctx, pb.NewMessagingServiceClient(c), until.Done())
					}
				})
			}
		}
	}
}

func grpcSend(topic string, size int) grpcCall {
	r := &pb.SendMessageRequest{Messages: []*pb.Message{{Topic: &pb.Resource{Name: topic}, Body: make([]byte, size),
		SystemProperties: &pb.SystemProperties{MessageId: "01AC110002000018B4AAC2000000000001", MessageType: pb.MessageType_NORMAL}}}}
	return func(ctx context.Context, c pb.MessagingServiceClient, _ <-chan struct{}) {
		_, _ = c.SendMessage(ctx, r)
	}
}

// grpcPull starts a pull, and never reads its response.
func grpcPull(topic string, offset *string) grpcCall {
	return func(ctx context.Context, c pb.MessagingServiceClient, done <-chan struct{}) {
		at, _ := strconv.ParseInt(*offset, 10, 64)
		_, _ = c.PullMessage(ctx, &pb.PullMessageRequest{Group: &pb.Resource{Name: "g"}, Offset: at, BatchSize: 32,
			MessageQueue: &pb.MessageQueue{Topic: &pb.Resource{Name: topic}, Broker: &pb.Broker{Name: "broker-a"}}})
		<-done
	}
}

// grpcReceive starts a receive, and never reads its response.
func grpcReceive(topic string) grpcCall {
	r := &pb.ReceiveMessageRequest{Group: &pb.Resource{Name: "g"}, MessageQueue: &pb.MessageQueue{Topic: &pb.Resource{Name: topic}},
		BatchSize: 32, InvisibleDuration: durationpb.New(time.Minute), LongPollingTimeout: durationpb.New(20 * time.Second),
		FilterExpression: &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"}}
	return func(ctx context.Context, c pb.MessagingServiceClient, done <-chan struct{}) {
		_, _ = c.ReceiveMessage(ctx, r)
		<-done
	}
}
