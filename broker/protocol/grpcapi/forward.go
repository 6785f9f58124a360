package grpcapi

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/protocol/h2"
)

// This file forwards a request for a broker group that another node leads to that node, together
// with the client's identity. Clients take up to 30 seconds to learn of a new leader, and their
// requests would otherwise fail in the meantime. A forwarded request is never forwarded again.
// While there is no leader, the request is retried until leaderDeadline and then fails with
// HA_NOT_AVAILABLE, which makes SDKs try another endpoint.
const (
	leaderWait          = 3 * time.Second
	leaderRetryInterval = 20 * time.Millisecond
)

// leaderDeadline returns when a call stops waiting for a leader. The rejection must reach the client before the
// client's own deadline, or the client cannot know that the call had no effect.
func leaderDeadline(ctx context.Context) time.Time {
	wait := leaderWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/10*9)
	}
	return time.Now().Add(wait)
}

// relayed reports whether another node forwarded the call.
func (s *Server) relayed(ctx context.Context) bool { return s.relayedFor(ctx) != "" }

// relayedFor returns the broker group that another node forwarded the call for, or "" if it was not
// forwarded. It verifies the node's signature, so clients cannot forge the metadata.
func (s *Server) relayedFor(ctx context.Context) string {
	value := func(key string) string {
		if v := metadata.ValueFromIncomingContext(ctx, key); len(v) > 0 {
			return v[0]
		}
		return ""
	}
	name := value(relayedKey)
	if name == "" || !s.validMark(relayMark{name, value(clientIDKey), value(fromKey), value(userKey), value(atKey), value(markKey)}) {
		return ""
	}
	return name
}

// A relayMark is the metadata with which a node vouches for a call that it forwards.
type relayMark struct{ broker, clientID, from, user, at, signature string }

func (s *Server) validMark(k relayMark) bool {
	sum, err := hex.DecodeString(k.signature)
	if err != nil || !s.verify(sum, relayText(k.broker, k.clientID, k.from, k.user, k.at)) {
		return false
	}
	at, err := strconv.ParseInt(k.at, 10, 64)
	return err == nil && time.Since(time.UnixMilli(at)).Abs() <= maxRelayAge
}

// maxRelayAge is how long the signature of a forwarded call is valid. A mirrored stream may last
// longer, because it is only checked when it starts.
const maxRelayAge = 15 * time.Minute

// relaySignature signs the metadata of a forwarded call with the key that all nodes share.
func (s *Server) relaySignature(words ...string) string {
	sum := s.sign(relayText(words...))
	return hex.EncodeToString(sum[:])
}

func relayText(words ...string) []byte { return []byte("relay\x00" + strings.Join(words, "\x00")) }

// statusNotLeader is the response to a call that was forwarded to a node that is not the leader. It tells
// the forwarding node that the call had no effect. Nodes compare its text, so do not change it.
var statusNotLeader = statusf(pb.Code_HA_NOT_AVAILABLE, "this node does not lead the broker group, nothing was done")

// isNotLeader distinguishes statusNotLeader from other HA_NOT_AVAILABLE statuses.
func isNotLeader(st *pb.Status) bool {
	return st.GetCode() == statusNotLeader.Code && st.GetMessage() == statusNotLeader.Message
}

// response is implemented by all unary responses of the protocol.
type response interface{ GetStatus() *pb.Status }

// route runs a call on the leader of m's broker group. It calls local if this node is the leader, and otherwise calls
// remote with a client for the leader. local returns false if it had no effect because leadership was lost. fail
// converts a status to a response.
//
// Attempts that had no effect are repeated for up to leaderWait, after which the call fails with HA_NOT_AVAILABLE. A
// call that another node forwarded here is neither retried nor forwarded again; it fails with statusNotLeader.
func route[A response](ctx context.Context, s *Server, c *client, m *Member, local func() (A, bool),
	remote func(context.Context, pb.MessagingServiceClient) (A, error), fail func(*pb.Status) A) A {
	giveUpAt := leaderDeadline(ctx)
	for {
		if a, done := routeOnce(ctx, s, c, m, local, remote, fail); done {
			return a
		}
		if s.relayed(ctx) {
			return fail(statusNotLeader)
		}
		if time.Now().After(giveUpAt) || !pause(ctx, leaderRetryInterval) {
			return fail(statusf(pb.Code_HA_NOT_AVAILABLE,
				"broker group %s currently has no reachable leader; the request had no effect", m.Name))
		}
	}
}

// routeOnce makes one attempt for route. It returns false if the call had no effect and can be retried.
func routeOnce[A response](ctx context.Context, s *Server, c *client, m *Member, local func() (A, bool),
	remote func(context.Context, pb.MessagingServiceClient) (A, error), fail func(*pb.Status) A) (a A, done bool) {
	if m.Service.Leads() {
		return local()
	}
	at, ok := m.Leader()
	if !ok || s.relayed(ctx) {
		return a, false
	}
	p, err := s.peers.get(at, 0)
	if err != nil {
		return a, false
	}
	defer p.release()
	a, err = remote(s.asClient(ctx, c, m.Name), p)
	switch {
	case err == nil:
		return a, !isNotLeader(a.GetStatus())
	case isDialError(err):
		return a, false
	}
	return fail(statusf(pb.Code_INTERNAL_SERVER_ERROR,
		"the leader of broker group %s did not respond; the request may or may not have taken effect", m.Name)), true
}

// proxyStream copies another node's response stream to the client. It returns false if nothing was
// sent because that node is unreachable or is not the leader.
func proxyStream[T any](ctx context.Context, to h2.Writer, from grpc.ServerStreamingClient[T],
	status func(*T) *pb.Status) (bool, error) {
	head, err := from.Recv()
	switch {
	case errors.Is(err, io.EOF):
		return true, nil
	case err != nil:
		return ctx.Err() != nil, err
	case isNotLeader(status(head)):
		return false, nil
	}
	// The responses are queued, so that they share a write. Those after the first are read as unknown fields, which
	// avoids decoding them.
	var framed []byte
	for next, rest := any(head).(proto.Message), new(emptypb.Empty); err == nil; next, err = rest, from.RecvMsg(rest) {
		if framed, err = (proto.MarshalOptions{}).MarshalAppend(h2.BeginMessage(framed[:0]), next); err != nil {
			return true, err
		}
		h2.EndMessage(framed, 0)
		if err := to.SendAll(framed); err != nil {
			return true, err
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return true, err
}

// isDialError reports whether err means that no connection was established, so the request was never sent.
func isDialError(err error) bool {
	st, ok := status.FromError(err)
	return ok && st.Code() == codes.Unavailable &&
		(strings.Contains(st.Message(), "while dialing") ||
			strings.Contains(st.Message(), "authentication handshake failed") ||
			strings.Contains(st.Message(), "error reading server preface"))
}

func pause(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}
