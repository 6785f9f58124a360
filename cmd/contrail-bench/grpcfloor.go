package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/spf13/cobra"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"
)

func grpcFloorCommand() *cobra.Command {
	var listen, dir string
	var ready bool
	c := &cobra.Command{Use: "grpc-floor", Short: "Run the floor server for gRPC", Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) (err error) {
			var leases *leasesFloor
			if dir != "" {
				leases, err = newLeasesFloor(dir)
			}
			if err != nil {
				return err
			}
			l, err := net.Listen("tcp", listen)
			if err != nil {
				return err
			}
			if ready {
				return serveReady(l, leases)
			}
			s := grpc.NewServer(grpc.MaxRecvMsgSize(16 << 20))
			pb.RegisterMessagingServiceServer(s, bareServer{})
			return s.Serve(l)
		}}
	c.Flags().StringVar(&listen, "listen", "127.0.0.1:0", "address")
	c.Flags().BoolVar(&ready, "ready", false, "use Contrail's own transport, with pre-encoded responses")
	c.Flags().StringVar(&dir, "dir", "", "with --ready: receive from a file in this directory, and log leases and acks")
	return c
}

// A bareServer responds without storing anything. Every receive returns the same messages.
type bareServer struct {
	pb.UnimplementedMessagingServiceServer
}

var bareOK = &pb.Status{Code: pb.Code_OK, Message: "OK"}

// SendMessage returns OK for each message.
func (bareServer) SendMessage(_ context.Context, r *pb.SendMessageRequest) (*pb.SendMessageResponse, error) {
	a := &pb.SendMessageResponse{Status: bareOK}
	for _, m := range r.GetMessages() {
		a.Entries = append(a.Entries,
			&pb.SendResultEntry{Status: bareOK, MessageId: m.GetSystemProperties().GetMessageId(),
				TransactionId: m.GetSystemProperties().GetMessageId()})
	}
	return a, nil
}

// ReceiveMessage streams as many messages as requested.
func (bareServer) ReceiveMessage(r *pb.ReceiveMessageRequest, to pb.MessagingService_ReceiveMessageServer) error {
	now, body := timestamppb.New(time.Now()), bytes.Repeat([]byte{'x'}, 1024)
	err := to.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Status{Status: bareOK}})
	for i := int32(0); err == nil && i < r.GetBatchSize(); i++ {
		err = to.Send(&pb.ReceiveMessageResponse{Content: &pb.ReceiveMessageResponse_Message{Message: &pb.Message{
			Topic: r.GetMessageQueue().GetTopic(), Body: body, SystemProperties: &pb.SystemProperties{
				MessageId: fmt.Sprintf("01%032X", i), ReceiptHandle: new(fmt.Sprintf("%064X", i)), BornTimestamp: now,
				StoreTimestamp: now, QueueOffset: new(int64(i)), MessageType: pb.MessageType_NORMAL,
			}}}})
	}
	return err
}

// AckMessage returns OK for each message.
func (bareServer) AckMessage(_ context.Context, r *pb.AckMessageRequest) (*pb.AckMessageResponse, error) {
	a := &pb.AckMessageResponse{Status: bareOK}
	for _, e := range r.GetEntries() {
		a.Entries = append(a.Entries,
			&pb.AckMessageResultEntry{Status: bareOK, MessageId: e.MessageId, ReceiptHandle: e.ReceiptHandle})
	}
	return a, nil
}
