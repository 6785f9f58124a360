package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"
)

const (
	grpcConns     = 4 // consumer connections
	grpcReceivers = 4 // calls in flight per connection
)

// A grpcLoad holds the clients of one server.
type grpcLoad struct {
	addr        string
	firstClient int // number in the client ID of the first connection
	conns       []*grpc.ClientConn
	clients     []pb.MessagingServiceClient
	stop        chan struct{}
	mu          sync.Mutex
	result      result
	err         error
}

// dial opens the connections of consumers.
func (l *grpcLoad) dial() error {
	for i := range grpcConns {
		if err := l.connect(); err != nil {
			return err
		}
		if err := l.introduce(i); err != nil {
			return err
		}
	}
	return nil
}

// connect adds a connection.
func (l *grpcLoad) connect() error {
	c, err := grpc.NewClient(l.addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
	if err == nil {
		l.conns, l.clients = append(l.conns, c), append(l.clients, pb.NewMessagingServiceClient(c))
	}
	return err
}

// introducedGroup is the consumer group that the clients name in their settings.
const introducedGroup = "bench_grpc_group"

// heartbeat keeps the consumers registered until ctx ends. Apache RocketMQ's proxy forgets a silent one after two minutes.
func (l *grpcLoad) heartbeat(ctx context.Context) {
	request := &pb.HeartbeatRequest{Group: &pb.Resource{Name: introducedGroup}, ClientType: pb.ClientType_SIMPLE_CONSUMER}
	for sleep(ctx, 10*time.Second) == nil {
		for i, c := range l.clients {
			_, _ = c.Heartbeat(l.as(i), request) // if the client is forgotten, its next receive fails
		}
	}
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
			Group: &pb.Resource{Name: introducedGroup}}},
	}}}); err != nil {
		return err
	}
	_, err = stream.Recv()
	return err
}

func (l *grpcLoad) as(i int) context.Context {
	return metadata.AppendToOutgoingContext(context.Background(),
		"x-mq-client-id", fmt.Sprintf("bench@%d@%d", os.Getpid(), l.firstClient+i), "x-mq-language", "JAVA", "x-mq-client-version",
		"5.1.0", "x-mq-protocol", "v2")
}

func (l *grpcLoad) close() {
	for _, c := range l.conns {
		_ = c.Close()
	}
}

// A grpcCall makes a request and returns the number of messages that it sent or consumed.
type grpcCall func(context.Context, pb.MessagingServiceClient) (int, error)

// each calls f repeatedly, with inFlight concurrent calls per connection.
func (l *grpcLoad) each(inFlight int, f grpcCall) {
	var running sync.WaitGroup
	for i, c := range l.clients {
		for range inFlight {
			running.Go(func() {
				ctx := l.as(i)
				for !stopped(l.stop) {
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
	if errors.Is(err, errRejected) {
		l.result.refused, l.result.refusal = l.result.refused+1, fmt.Sprintf("%.200s", err)
		return true
	}
	if err != nil {
		l.err = err
		return false
	}
	if n > 0 {
		l.result.messages += uint64(n)
		l.result.latencies.add(took)
	}
	return true
}

// errRejected is the error of a send that the server did not accept, as when it is busy.
var errRejected = errors.New("rejected")

// sender returns a call that sends n messages, each with a tag and a key.
func sender(topic string, n int) grpcCall {
	resource, body, tag := &pb.Resource{Name: topic}, bodyOf(tableBodyBytes), "TagA"
	digest := &pb.Digest{Type: pb.DigestType_CRC32, Checksum: "00000000"}
	return func(ctx context.Context, c pb.MessagingServiceClient) (int, error) {
		request, now := &pb.SendMessageRequest{}, timestamppb.Now()
		for range n {
			number := fmt.Sprintf("%016X", keys.Add(1))
			request.Messages = append(request.Messages, &pb.Message{Topic: resource, Body: body,
				SystemProperties: &pb.SystemProperties{
					MessageId: "01BE000000000000" + number, Keys: []string{"order-" + number}, Tag: &tag,
					MessageType: pb.MessageType_NORMAL, BodyEncoding: pb.Encoding_IDENTITY, BodyDigest: digest,
					BornTimestamp: now, BornHost: "bench",
				}})
		}
		ctx, cancel := context.WithTimeout(ctx, stallTimeout)
		defer cancel()
		r, err := c.SendMessage(ctx, request)
		if err == nil && r.GetStatus().GetCode() != pb.Code_OK {
			err = fmt.Errorf("%w: %v", errRejected, r.GetStatus())
		}
		return n, err
	}
}

// receiveAndAck waits for up to pullMessages messages, acknowledges them and returns their number.
func receiveAndAck(ctx context.Context, c pb.MessagingServiceClient, topic, group string) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	ack := &pb.AckMessageRequest{Group: &pb.Resource{Name: group}, Topic: &pb.Resource{Name: topic}}
	stream, err := c.ReceiveMessage(ctx, &pb.ReceiveMessageRequest{
		Group: ack.Group, MessageQueue: &pb.MessageQueue{Topic: ack.Topic, Broker: &pb.Broker{Name: "broker-a"}},
		BatchSize: pullMessages, InvisibleDuration: durationpb.New(time.Minute),
		FilterExpression:   &pb.FilterExpression{Type: pb.FilterType_TAG, Expression: "*"},
		LongPollingTimeout: durationpb.New(5 * time.Second),
	})
	if err != nil {
		return 0, err
	}
	for {
		a, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return 0, err
		}
		if st := a.GetStatus(); st != nil && st.GetCode() != pb.Code_OK && st.GetCode() != pb.Code_MESSAGE_NOT_FOUND {
			return 0, fmt.Errorf("receive: %v", st)
		}
		if sp := a.GetMessage().GetSystemProperties(); sp != nil {
			ack.Entries = append(ack.Entries, &pb.AckMessageEntry{MessageId: sp.GetMessageId(), ReceiptHandle: sp.GetReceiptHandle()})
		}
	}
	if len(ack.Entries) == 0 {
		return 0, nil
	}
	r, err := c.AckMessage(ctx, ack)
	if err == nil && r.GetStatus().GetCode() != pb.Code_OK {
		err = fmt.Errorf("ack: %v", r.GetStatus())
	}
	return len(ack.Entries), err
}
