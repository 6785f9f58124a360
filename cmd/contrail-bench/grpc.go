package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// grpcRun benchmarks the gRPC protocol of RocketMQ 5, and compares it with servers that only decode requests and
// respond.
type grpcRun struct {
	settings
	peerBroker string // remoting address at which the peer's topic is created
}

const (
	grpcConns    = 4
	grpcInFlight = 64
	grpcBatch    = 32

	grpcReceivers = 4 // calls in flight per connection
	grpcTopic     = "bench_grpc"
	leasesName    = "leases"
)

func grpcCommand() *cobra.Command {
	var s grpcRun
	c := &cobra.Command{
		Use: "grpc [g2 g3 g4 g5]", Short: "Measure gRPC sends, receives and acks of 1 KB messages against a bare gRPC server",
		Args: cobra.OnlyValidArgs, ValidArgs: []string{"g1", "g2", "g3", "g4", "g5"},
		RunE: func(cmd *cobra.Command, args []string) error { return s.run(cmd.OutOrStdout(), args) },
	}
	c.Flags().StringVar(&s.contrail, "contrail", "bin/contrail", "path of the contrail program")
	c.Flags().StringVar(&s.before, "before", "", "another contrail program to compare with")
	c.Flags().StringVar(&s.peer, "peer", "", "gRPC address of another running broker to compare with")
	c.Flags().IntVar(&s.peerPID, "peer-pid", 0, "process ID of the peer")
	c.Flags().IntSliceVar(&s.peerOthers, "peer-others", nil,
		"other process IDs whose CPU time counts, such as the broker behind a proxy")
	c.Flags().StringVar(&s.peerBroker, "peer-broker", "",
		"remoting address of the peer's broker, for creating the topic")
	c.Flags().IntVar(&s.pairs, "pairs", 5, "number of windows per target")
	c.Flags().DurationVar(&s.warm, "warm", 3*time.Second, "warm-up time before each window")
	c.Flags().DurationVar(&s.window, "window", 10*time.Second, "length of a window")
	c.Flags().Int64Var(&s.touchGiB, "touch", 0, "GiB of free memory to touch before each window")
	c.Flags().BoolVar(&s.noFloor, "no-floor", false, "do not measure the floors")
	return c
}

// run measures g1 and the named scenarios, or all if there are no names.
func (s *grpcRun) run(out io.Writer, names []string) error {
	if s.peer != "" && (s.peerPID == 0 || s.peerBroker == "") {
		return errors.New("--peer needs --peer-pid and --peer-broker")
	}
	dir, err := os.MkdirTemp(".", "bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	targets, err := s.targets(dir)
	defer func() {
		for _, t := range targets {
			t.stop()
		}
	}()
	if err != nil {
		return err
	}
	rows := slices.DeleteFunc(grpcRows(), func(r *grpcRow) bool {
		return len(names) > 0 && r.Scenario != "g1" && !slices.Contains(names, r.Scenario)
	})
	for _, r := range rows {
		for _, t := range targets {
			r.order = append(r.order, t.name)
		}
	}
	for range s.pairs {
		err := s.windows(targets, rows)
		if err != nil {
			return err
		}
	}
	named := map[string]*grpcRow{}
	for _, r := range rows {
		r.print(out)
		named[r.Scenario] = r
	}
	fmt.Fprintln(out, "\nCPU per received and acknowledged message / per sent message")
	for _, pair := range [][2]string{{"g4", "g1"}, {"g2", "g5"}, {"g2", "g1"}, {"g3", "g1"}} {
		received, sent := named[pair[0]], named[pair[1]]
		if received == nil || sent == nil {
			continue
		}
		for _, name := range sent.order {
			sender, text := name, fmt.Sprintf("%s / %s of %s", pair[0], pair[1], name)
			if name == leasesName { // it stores no messages
				sender, text = "contrail", fmt.Sprintf("%s of %s / %s of contrail", pair[0], name, pair[1])
			}
			v := ratios(received.Windows[name], sent.Windows[sender], cpu)
			fmt.Fprintf(out, "  %s: %s%s\n", text, spread(v), certainty("CPU", v))
		}
		// This ratio does not rise when Contrail's sends get cheaper.
		if v := ratios(received.Windows["contrail"], sent.Windows["floor"], cpu); len(v) > 0 {
			fmt.Fprintf(out, "  %s of contrail / %s of floor: %s%s\n", pair[0], pair[1], spread(v),
				certainty("CPU", v))
		}
	}
	return nil
}

// A grpcRow is a scenario with its load.
type grpcRow struct {
	row
	load func(*grpcLoad)
}

// grpcRows returns the scenarios. The first sends the messages that the others receive.
func grpcRows() []*grpcRow {
	of := func(name, text string, load func(*grpcLoad)) *grpcRow {
		return &grpcRow{row{Scenario: name, Text: text, Windows: map[string][]window{}}, load}
	}
	return []*grpcRow{
		of("g1", "gRPC send, page cache: 4 connections, 64 in flight each, 1 KB",
			func(l *grpcLoad) { grpcSend(l, grpcInFlight) }),
		of("g2", "gRPC receive 32 with one batched ack, 4 calls in flight per connection",
			func(l *grpcLoad) { grpcReceive(l, grpcReceivers, ackTogether) }),
		of("g3", "like g2, with one ack per message, as push consumers do",
			func(l *grpcLoad) { grpcReceive(l, grpcReceivers, ackSingly) }),
		of("g4", "like g2, with 64 calls in flight per connection",
			func(l *grpcLoad) { grpcReceive(l, grpcInFlight, ackTogether) }),
		of("g5", "like g1, with 4 calls in flight per connection", func(l *grpcLoad) { grpcSend(l, grpcReceivers) }),
	}
}

// windows measures each target once with each load.
func (s *grpcRun) windows(targets []*target, rows []*grpcRow) error {
	for _, t := range targets {
		err := touchMemory(s.touchGiB << 30)
		if err != nil {
			return err
		}
		for _, r := range rows {
			w, err := s.measure(t, r.load)
			if err != nil {
				return err
			}
			r.Windows[t.name] = append(r.Windows[t.name], w)
		}
	}
	return nil
}

func (s *grpcRun) targets(dir string) (all []*target, err error) {
	start := func(name string, f func(name string) (*target, error)) {
		if err != nil {
			return
		}
		var t *target
		t, err = f(name)
		if t != nil {
			all = append(all, t)
		}
	}
	start("contrail", func(name string) (*target, error) { return startGRPC(dir, name, s.contrail) })
	if s.before != "" {
		start("before", func(name string) (*target, error) { return startGRPC(dir, name, s.before) })
	}
	if !s.noFloor {
		start("floor", func(name string) (*target, error) { return startGRPCFloor(dir, name) })
		start("ready", func(name string) (*target, error) { return startGRPCFloor(dir, name, "--ready") })
		start(leasesName, func(name string) (*target, error) {
			return startGRPCFloor(dir, name, "--ready", "--dir", filepath.Join(dir, name))
		})
	}
	if s.peer != "" && err == nil {
		all = append(all, &target{name: "peer", addr: s.peer, pid: s.peerPID, others: s.peerOthers, stop: func() {}})
		err = createTopic(s.peerBroker, grpcTopic, queues)
	}
	return all, err
}

// startGRPC starts a broker and creates the topic.
func startGRPC(dir, name, binary string) (*target, error) {
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	conf, broker, err := writeConfig(dir, name, pageCache, "off")
	if err == nil {
		err = listenGRPC(conf, addr)
	}
	if err != nil {
		return nil, err
	}
	t, err := spawn(name, dir, addr, binary, "serve", "--config", conf)
	if err != nil {
		return nil, err
	}
	return t, createTopic(broker, grpcTopic, queues)
}

func startGRPCFloor(dir, name string, more ...string) (*target, error) {
	addr, err := freeAddr()
	if err != nil {
		return nil, err
	}
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	t, err := spawn(name, dir, addr, append([]string{self, "grpc-floor", "--listen", addr}, more...)...)
	if t != nil {
		t.keepsNothing = true
	}
	return t, err
}

// listenGRPC enables the gRPC port in a configuration file.
func listenGRPC(conf, addr string) error {
	b, err := os.ReadFile(conf)
	if err != nil {
		return err
	}
	return os.WriteFile(conf,
		[]byte(strings.Replace(string(b), `grpc: {listen: ""}`,
			fmt.Sprintf("grpc: {listen: %q, advertise: %q}", addr, addr), 1)), 0o644)
}

// measure runs f for the warm-up time and one window.
func (s *grpcRun) measure(t *target, f func(*grpcLoad)) (window, error) {
	l := &grpcLoad{target: t, stop: make(chan struct{})}
	if err := l.dial(); err != nil {
		return window{}, err
	}
	defer l.close()
	var running sync.WaitGroup
	running.Go(func() { f(l) })
	time.Sleep(s.warm)
	before, err := read(t.pid, t.others...)
	if err != nil {
		return window{}, err
	}
	l.measuring.Store(true)
	time.Sleep(s.window)
	l.measuring.Store(false)
	after, err := read(t.pid, t.others...)
	close(l.stop)
	running.Wait()
	if err == nil {
		err = l.err
	}
	if err != nil {
		return window{}, fmt.Errorf("%s: %w", t.name, err)
	}
	return newWindow(t.name, &l.result, before, after), nil
}

// A grpcLoad holds the clients of one target.
type grpcLoad struct {
	target    *target
	conns     []*grpc.ClientConn
	clients   []pb.MessagingServiceClient
	measuring atomic.Bool
	stop      chan struct{}
	mu        sync.Mutex
	result    result
	err       error
}

func (l *grpcLoad) dial() error {
	for i := range grpcConns {
		c, err := grpc.NewClient(l.target.addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
		if err != nil {
			return err
		}
		l.conns, l.clients = append(l.conns, c), append(l.clients, pb.NewMessagingServiceClient(c))
		if err := l.introduce(i); err != nil && !l.target.keepsNothing {
			return err
		}
	}
	return nil
}

// introduce sends a consumer's settings, which a receive requires. The stream stays open.
func (l *grpcLoad) introduce(i int) error {
	stream, err := l.clients[i].Telemetry(l.as(i))
	if err != nil {
		return err
	}
	kind := pb.ClientType_SIMPLE_CONSUMER
	if err := stream.Send(&pb.TelemetryCommand{Command: &pb.TelemetryCommand_Settings{Settings: &pb.Settings{
		ClientType: &kind, RequestTimeout: durationpb.New(3 * time.Second),
		PubSub: &pb.Settings_Subscription{Subscription: &pb.Subscription{
			Group: &pb.Resource{Name: "bench_grpc_group"}}},
	}}}); err != nil {
		return err
	}
	_, err = stream.Recv()
	return err
}

func (l *grpcLoad) as(i int) context.Context {
	return metadata.AppendToOutgoingContext(context.Background(),
		"x-mq-client-id", fmt.Sprintf("bench@%d@%d", os.Getpid(), i), "x-mq-language", "JAVA", "x-mq-client-version",
		"5.1.0", "x-mq-protocol", "v2")
}

func (l *grpcLoad) close() {
	for _, c := range l.conns {
		_ = c.Close()
	}
}

// each calls f repeatedly, with inFlight concurrent calls per connection.
func (l *grpcLoad) each(inFlight int, f func(ctx context.Context, c pb.MessagingServiceClient) (int, error)) {
	var running sync.WaitGroup
	for i, c := range l.clients {
		for range inFlight {
			running.Go(func() {
				ctx := l.as(i)
				for {
					select {
					case <-l.stop:
						return
					default:
					}
					began := time.Now()
					n, err := f(ctx, c)
					if !l.count(n, time.Since(began), err) {
						return
					}
				}
			})
		}
	}
	running.Wait()
}

func (l *grpcLoad) count(n int, took time.Duration, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.err = err
		return false
	}
	if l.measuring.Load() && n > 0 {
		l.result.messages += uint64(n)
		l.result.latencies.add(took)
	}
	return true
}

func grpcSend(l *grpcLoad, inFlight int) {
	body := make([]byte, 1024)
	for i := range body {
		body[i] = byte('a' + i%26)
	}
	topic := &pb.Resource{Name: grpcTopic}
	l.each(inFlight, func(ctx context.Context, c pb.MessagingServiceClient) (int, error) {
		r, err := c.SendMessage(ctx,
			&pb.SendMessageRequest{Messages: []*pb.Message{{Topic: topic, Body: body,
				SystemProperties: &pb.SystemProperties{
					MessageId: fmt.Sprintf("01BE%028X", keys.Add(1)), MessageType: pb.MessageType_NORMAL,
					BodyEncoding: pb.Encoding_IDENTITY, BornTimestamp: timestamppb.Now(), BornHost: "bench",
					BodyDigest: &pb.Digest{Type: pb.DigestType_CRC32, Checksum: "00000000"},
				}}}})
		if err == nil && r.GetStatus().GetCode() != pb.Code_OK {
			err = fmt.Errorf("send: %v", r.GetStatus())
		}
		return 1, err
	})
}

// grpcReceive uses several groups, so that none of them runs out of messages during the window.
func grpcReceive(l *grpcLoad, inFlight int, settle acker) {
	topic := &pb.Resource{Name: grpcTopic}
	var turn atomic.Int64
	groups := int64(2 * inFlight)
	l.each(inFlight, func(ctx context.Context, c pb.MessagingServiceClient) (int, error) {
		group := &pb.Resource{Name: fmt.Sprint("bench_grpc_", turn.Add(1)%groups)}
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		stream, err := c.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{
			Group: group, MessageQueue: &pb.MessageQueue{Topic: topic, Broker: &pb.Broker{Name: "broker-a"}},
			BatchSize: grpcBatch, InvisibleDuration: durationpb.New(time.Minute),
			FilterExpression:   &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
			LongPollingTimeout: durationpb.New(5 * time.Second),
		})
		if err != nil {
			return 0, err
		}
		ack := &pb.AckMessageRequest{Group: group, Topic: topic}
		for {
			a, err := stream.Recv()
			if err == io.EOF {
				break
			}
			if err != nil {
				return 0, err
			}
			if st := a.GetStatus(); st != nil && st.GetCode() != pb.Code_OK &&
				st.GetCode() != pb.Code_MESSAGE_NOT_FOUND {
				return 0, fmt.Errorf("receive: %v", st)
			}
			if sp := a.GetMessage().GetSystemProperties(); sp != nil {
				ack.Entries = append(ack.Entries,
					&pb.AckMessageEntry{MessageId: sp.GetMessageId(), ReceiptHandle: sp.GetReceiptHandle()})
			}
		}
		if len(ack.Entries) == 0 {
			return 0, nil
		}
		return len(ack.Entries), settle(ctx, c, ack)
	})
}

// An acker acknowledges received messages.
type acker func(context.Context, pb.MessagingServiceClient, *pb.AckMessageRequest) error

func ackTogether(ctx context.Context, c pb.MessagingServiceClient, ack *pb.AckMessageRequest) error {
	r, err := c.AckMessage(ctx, ack)
	if err == nil && r.GetStatus().GetCode() != pb.Code_OK {
		err = fmt.Errorf("ack: %v", r.GetStatus())
	}
	return err
}

// ackSingly sends one concurrent request per message.
func ackSingly(ctx context.Context, c pb.MessagingServiceClient, ack *pb.AckMessageRequest) error {
	var calls sync.WaitGroup
	errs := make([]error, len(ack.Entries))
	for i, e := range ack.Entries {
		calls.Go(func() {
			errs[i] = ackTogether(ctx, c, &pb.AckMessageRequest{Group: ack.Group, Topic: ack.Topic,
				Entries: []*pb.AckMessageEntry{e}})
		})
	}
	calls.Wait()
	return errors.Join(errs...)
}
