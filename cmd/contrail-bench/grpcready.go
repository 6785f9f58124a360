package main

import (
	"log/slog"
	"net"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/encoding"
	"google.golang.org/protobuf/proto"

	"github.com/contrailmq/contrail/broker/protocol/h2"
)

// A readyServer sends pre-encoded responses over Contrail's own transport. It measures only the cost of the sockets,
// HTTP/2 and its headers.
type readyServer struct {
	conn     *h2.Conn
	received []byte // 32 framed messages of 1 KB
	sent     []byte // the response to SendMessage and AckMessage
}

const grpcService = "/apache.rocketmq.v2.MessagingService/"

// messages collects the stream of bareServer.ReceiveMessage.
type messages struct {
	pb.MessagingService_ReceiveMessageServer
	out []byte
}

func (m *messages) Send(a *pb.ReceiveMessageResponse) (err error) {
	at := len(m.out)
	m.out, err = proto.MarshalOptions{}.MarshalAppend(h2.BeginMessage(m.out), a)
	h2.EndMessage(m.out, at)
	return err
}

// serveReady runs a readyServer. If leases is not nil, it handles receives and acks.
func serveReady(l net.Listener, leases *leasesFloor) error {
	var all messages
	err := bareServer{}.ReceiveMessage(&pb.ReceiveMessageRequest{BatchSize: grpcBatch,
		MessageQueue: &pb.MessageQueue{Topic: &pb.Resource{Name: grpcTopic}}}, &all)
	if err != nil {
		return err
	}
	sent, err := proto.Marshal(&pb.SendMessageResponse{Status: bareOK})
	if err != nil {
		return err
	}
	s := h2.New(h2.Options{Codec: encoding.GetCodecV2("proto"), Log: slog.Default(),
		Direct: func(c *h2.Conn) h2.Direct {
			ready := &readyServer{conn: c, received: all.out, sent: sent}
			if leases == nil {
				return ready
			}
			return &leasesConn{leasesFloor: leases, readyServer: ready}
		}})
	pb.RegisterMessagingServiceServer(s, bareServer{})
	return s.Serve(l)
}

// Call implements h2.Direct. The status has the same field number in both responses.
func (s *readyServer) Call(r *h2.Request) bool {
	switch r.Path {
	case grpcService + "SendMessage", grpcService + "AckMessage":
		s.conn.Reply(func() {
			s.conn.Respond(r.Stream, func(dst []byte) []byte { return append(dst, s.sent...) })
		})
		return true
	case grpcService + "ReceiveMessage":
		return s.conn.RespondAll(r.Stream, s.received)
	}
	return false
}

// Flush implements h2.Direct.
func (s *readyServer) Flush() {}
