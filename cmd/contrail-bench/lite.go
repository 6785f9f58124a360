package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/spf13/cobra"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// liteRun measures creation, memory, delivery and restart with a large number of lite topics.
type liteRun struct {
	binary, dir, conf string
	addr, debug       string // remoting and pprof addresses
	topics, heard     int
	out               io.Writer
	node              *target
	load              *grpcLoad
}

const (
	liteTopic    = "bench_chats"
	liteGroup    = "bench_agents"
	liteArchive  = "bench_archive" // consumes all lite topics
	liteInFlight = 64
	liteSessions = 1000 // lite topics to which the listening client subscribes
)

func liteCommand() *cobra.Command {
	var s liteRun
	c := &cobra.Command{Use: "lite",
		Short: "Measure creation, memory, delivery and restart with many lite topics on one node",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.out = cmd.OutOrStdout()
			collectRarely()
			return s.run()
		}}
	c.Flags().StringVar(&s.binary, "contrail", "bin/contrail", "path of the contrail program")
	c.Flags().IntVar(&s.topics, "topics", 1_000_000, "number of lite topics, each with one 100-byte message")
	c.Flags().IntVar(&s.heard, "messages", 5000, "number of sequential messages for measuring delivery latency")
	return c
}

func (s *liteRun) run() (err error) {
	if s.topics < liteSessions {
		return fmt.Errorf("invalid --topics %d: must be at least %d", s.topics, liteSessions)
	}
	s.dir, err = os.MkdirTemp(".", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(s.dir)
	if err := s.configure(); err != nil {
		return err
	}
	if err := s.start(); err != nil {
		return err
	}
	defer func() { s.node.stop() }()
	if err := s.prepare(); err != nil {
		return err
	}
	for _, step := range []func() error{s.make, s.deliver, s.consume, s.restart} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (s *liteRun) configure() error {
	grpc, err := freeAddr()
	if err == nil {
		s.debug, err = freeAddr()
	}
	if err == nil {
		s.conf, s.addr, err = writeConfig(s.dir, "lite", synced, "off")
	}
	if err == nil {
		err = listenGRPC(s.conf, grpc)
	}
	if err != nil {
		return err
	}
	b, err := os.ReadFile(s.conf)
	if err != nil {
		return err
	}
	s.node = &target{addr: grpc}
	return os.WriteFile(s.conf, fmt.Appendf(b, "debug: {listen: %q}\n", s.debug), 0o644)
}

func (s *liteRun) start() error {
	node, err := spawn("lite", s.dir, s.node.addr, s.binary, "serve", "--config", s.conf)
	if err != nil {
		return err
	}
	s.node = node
	s.load = &grpcLoad{target: node, stop: make(chan struct{})}
	return s.load.dial()
}

// prepare creates the parent topic and the groups that are bound to it.
func (s *liteRun) prepare() error {
	if err := createTopic(s.addr, topic, 1); err != nil {
		return err
	}
	c := rpc.Client{Addr: s.addr, Timeout: 10 * time.Second}
	defer c.Close()
	f, err := c.Do(wire.UpdateTopic, []rpc.Field{{Name: "topic", Value: liteTopic}, {Name: "defaultTopic",
		Value: "TBW102"},
		{Name: "readQueueNums", Value: "8"}, {Name: "writeQueueNums", Value: "8"}, {Name: "perm", Value: "6"},
		{Name: "attributes", Value: "+message.type=LITE"}}, nil)
	if err == nil && f.Code != 0 {
		err = fmt.Errorf("topic: code %d %s", f.Code, f.Remark)
	}
	for name, more := range map[string]string{liteGroup: "", liteArchive: `,"lite.sub.wildcard":"true"`} {
		if err != nil {
			return err
		}
		f, err = c.Do(wire.UpdateGroup, nil, fmt.Appendf(nil,
			`{"groupName":%q,"consumeMessageOrderly":true,"attributes":{"lite.bind.topic":%q%s}}`, name, liteTopic,
			more))
		if err == nil && f.Code != 0 {
			err = fmt.Errorf("group: code %d %s", f.Code, f.Remark)
		}
	}
	return err
}

var heapAlloc = regexp.MustCompile(`# HeapAlloc = (\d+)`)

// heap returns the node's live heap after a garbage collection.
func (s *liteRun) heap() (int64, error) {
	r, err := http.Get("http://" + s.debug + "/debug/pprof/heap?gc=1&debug=1")
	if err != nil {
		return 0, err
	}
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	m := heapAlloc.FindSubmatch(b)
	if err != nil || m == nil {
		return 0, errors.Join(err, errors.New("the profile has no heap size"))
	}
	return strconv.ParseInt(string(m[1]), 10, 64)
}

// session returns the name of lite topic i, which is as long as a UUID.
func session(i int) string { return fmt.Sprintf("%08x-6b3f-4c43-9a3e-%012x", uint32(i)*2654435761, i) }

func (s *liteRun) send(ctx context.Context, c pb.MessagingServiceClient, name string, body []byte) error {
	r, err := c.SendMessage(ctx, &pb.SendMessageRequest{Messages: []*pb.Message{{Topic: &pb.Resource{Name: liteTopic},
		Body: body, SystemProperties: &pb.SystemProperties{
			MessageId: fmt.Sprintf("01BE%028X", keys.Add(1)), MessageType: pb.MessageType_LITE, LiteTopic: &name,
			BodyEncoding: pb.Encoding_IDENTITY, BornTimestamp: timestamppb.Now(), BornHost: "bench",
		}}}})
	if err == nil && r.GetStatus().GetCode() != pb.Code_OK {
		err = fmt.Errorf("send: %v", r.GetStatus())
	}
	return err
}

// make sends a message to each lite topic.
func (s *liteRun) make() error {
	before, err := s.heap()
	if err != nil {
		return err
	}
	cpuBefore, err := s.cpu()
	if err != nil {
		return err
	}
	var next atomic.Int64
	var running sync.WaitGroup
	errs := make([]error, grpcConns*liteInFlight)
	body, began := []byte(strings.Repeat("x", 100)), time.Now()
	for w := range errs {
		running.Go(func() {
			ctx := s.load.as(w % grpcConns)
			for errs[w] == nil {
				i := int(next.Add(1)) - 1
				if i >= s.topics {
					return
				}
				errs[w] = s.send(ctx, s.load.clients[w%grpcConns], session(i), body)
			}
		})
	}
	running.Wait()
	took := time.Since(began)
	if err := errors.Join(errs...); err != nil {
		return err
	}
	cpuAfter, err := s.cpu()
	if err != nil {
		return err
	}
	each := func(i int) float64 { return float64((cpuAfter[i] - cpuBefore[i]).Microseconds()) / float64(s.topics) }
	fmt.Fprintf(s.out, "%d lite topics created in %s: %.0f/s, with %.1f µs of CPU each in the node and %.1f µs in the load generator\n",
		s.topics, took.Round(time.Millisecond), float64(s.topics)/took.Seconds(), each(0), each(1))
	return s.memory("a message in each", before)
}

// cpu returns the CPU time that the node and this process have used.
func (s *liteRun) cpu() ([2]time.Duration, error) {
	node, err := cpuOf(s.node.pid)
	own, ownErr := cpuOf(os.Getpid())
	return [2]time.Duration{node, own}, errors.Join(err, ownErr)
}

func (s *liteRun) memory(with string, before int64) error {
	after, err := s.heap()
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "  with %s: %d bytes of heap each, %d MiB of memory in total\n", with,
		(after-before)/int64(s.topics), rssOf(s.node.pid)>>20)
	return nil
}

func (s *liteRun) subscribe(ctx context.Context, group string, action pb.LiteSubscriptionAction, names []string) error {
	r, err := s.load.clients[0].SyncLiteSubscription(ctx, &pb.SyncLiteSubscriptionRequest{Action: action,
		Topic: &pb.Resource{Name: liteTopic}, Group: &pb.Resource{Name: group}, LiteTopicSet: names})
	if err == nil && r.GetStatus().GetCode() != pb.Code_OK {
		err = fmt.Errorf("subscription: %v", r.GetStatus())
	}
	return err
}

// receive waits for messages, acknowledges them and returns their number. It calls delivered once for each message,
// before the acknowledgment.
func (s *liteRun) receive(ctx context.Context, c pb.MessagingServiceClient, group string, delivered func()) (int, error) {
	return receiveAndAck(ctx, c, liteTopic, group, func(ctx context.Context, c pb.MessagingServiceClient, ack *pb.AckMessageRequest) error {
		for range ack.Entries {
			delivered()
		}
		return ackTogether(ctx, c, ack)
	})
}

// deliver measures how long a message to one of many subscribed lite topics takes from the send to the client.
func (s *liteRun) deliver() error {
	var names []string
	for i := range liteSessions {
		names = append(names, session(i*(s.topics/liteSessions)))
	}
	ctx := s.load.as(0)
	if err := s.subscribe(ctx, liteGroup, pb.LiteSubscriptionAction_COMPLETE_ADD, names); err != nil {
		return err
	}
	for got := 0; got < liteSessions; {
		n, err := s.receive(ctx, s.load.clients[0], liteGroup, func() {})
		if err != nil {
			return err
		}
		got += n
	}
	delivered, failed, stop := make(chan struct{}, 1), make(chan error, 1), make(chan struct{})
	go func() {
		for {
			_, err := s.receive(ctx, s.load.clients[0], liteGroup, func() { delivered <- struct{}{} })
			select {
			case <-stop:
				return
			default:
			}
			if err != nil {
				failed <- err
				return
			}
		}
	}()
	defer close(stop)
	var took hist
	for i := range s.heard {
		began := time.Now()
		if err := s.send(s.load.as(1), s.load.clients[1], names[i%len(names)], []byte("now")); err != nil {
			return err
		}
		select {
		case <-delivered:
		case err := <-failed:
			return err
		}
		took.add(time.Since(began))
	}
	fmt.Fprintf(s.out,
		"a message to one of %d subscribed lite topics is stored and delivered in %s (median), %s (p99)\n",
		liteSessions, took.quantile(0.5).Round(10*time.Microsecond), took.quantile(0.99).Round(10*time.Microsecond))
	return nil
}

// consume consumes all lite topics with a wildcard group.
func (s *liteRun) consume() error {
	before, err := s.heap()
	if err != nil {
		return err
	}
	if err := s.subscribe(s.load.as(2), liteArchive, pb.LiteSubscriptionAction_COMPLETE_ADD, nil); err != nil {
		return err
	}
	var got atomic.Int64
	var running sync.WaitGroup
	errs := make([]error, grpcConns*4)
	began, want := time.Now(), int64(s.topics+s.heard)
	for w := range errs {
		running.Go(func() {
			for errs[w] == nil && got.Load() < want {
				var n int
				n, errs[w] = s.receive(s.load.as(w%grpcConns), s.load.clients[w%grpcConns], liteArchive, func() {})
				got.Add(int64(n))
			}
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "one group consumed them all: %.0f messages a second\n",
		float64(got.Load())/time.Since(began).Seconds())
	return s.memory("a consumer offset added to each", before)
}

// restart kills the node and measures its recovery.
func (s *liteRun) restart() error {
	s.load.close()
	s.node.stop()
	began := time.Now()
	if err := s.start(); err != nil {
		return err
	}
	if err := firstAck(s.addr, topic); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "killed: ready after %s\n", time.Since(began).Round(time.Millisecond))
	return s.memory("everything, after the restart", 0)
}
