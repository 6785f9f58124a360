package grpcapi

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/observe/reach"
	"github.com/contrailmq/contrail/broker/protocol/external"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/broker/state/audit"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"go.opentelemetry.io/otel/metric"
	"google.golang.org/grpc/encoding"
	_ "google.golang.org/grpc/encoding/gzip"  // clients may compress their requests
	_ "google.golang.org/grpc/encoding/proto" // registers the codec
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/reflection"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// A Member is this node's entry point to one broker group, usually this node's replica of that group.
type Member struct {
	Name    string
	Service *service.Service
	Clients *group.Registry
	// Flush writes the delivery journal. It is called before a response that delivers messages is written.
	Flush func()
	// Leader returns the client-facing host:port of the broker group's leader, or false if there is
	// no leader.
	Leader func() (string, bool)
	// OnReject records a rejected call in the trail.
	OnReject func(c *service.Client, a CallInfo, err *service.Error)
	// Copied returns a copy of the broker group's catalog if this node has no replica of the group,
	// and otherwise nil. The field itself may be nil.
	Copied func() *catalog.State
}

func (m *Member) copied() *catalog.State {
	if m.Copied == nil {
		return nil
	}
	return m.Copied()
}

func (m *Member) topic(name string) (catalog.Topic, bool) {
	if c := m.copied(); c != nil {
		e, ok := c.Topic(name)
		return e.Topic, ok
	}
	return m.Service.Admin.Topic(name)
}

func (m *Member) group(name string) (catalog.Group, bool) {
	if c := m.copied(); c != nil {
		return c.Group(name)
	}
	return m.Service.Admin.Group(name)
}

// catalogVersion identifies the version of the catalog that Member.topic and Member.group read.
type catalogVersion struct {
	own    uint64
	copied *catalog.State
}

func (m *Member) catalogVersion() catalogVersion {
	return catalogVersion{m.Service.Catalog(), m.copied()}
}

// CallInfo describes a rejected call.
type CallInfo struct {
	Call, Topic, Group string
	Keys               string // keys of a rejected message, separated by spaces
	Repeat             bool   // a denial that was reported recently
}

// CallAccessControl is the Call of a denial. It has a Group if a consumer was denied, and only a Topic if a send was.
const CallAccessControl = "access control"

func callInfo(call, topic, group string) CallInfo {
	return CallInfo{Call: call, Topic: topic, Group: group}
}

// keysOf returns a message's keys separated by spaces, truncated to maxRejectedKeys.
func keysOf(m *pb.Message) string {
	return inspect.Cut(strings.Join(m.GetSystemProperties().GetKeys(), " "), maxRejectedKeys)
}

const maxRejectedKeys = 1000 // bytes

// Options configures a Server.
type Options struct {
	Listen string
	TLS    *tls.Config // for clients that start a TLS handshake
	Key    []byte      // signs receipts and forwarded calls; at least 16 bytes, the same on all nodes
	// SecondaryKey, if not empty, is accepted in addition to Key while the key is rotated. It has at least 16 bytes.
	SecondaryKey []byte
	Members      func() []*Member
	Own          string          // this node's client-facing address
	Others       func() []string // returns the other nodes' host:port addresses; may be nil
	// MissingRoutes, if set, returns why Members is still incomplete after the node's start, or "".
	MissingRoutes func() string
	// Standby, if set, returns the addresses of a standby site. Routes list them last, because the Go client cannot
	// refresh its routes while all of their addresses are down.
	Standby func() []string
	// Front is the host:port of a load balancer in front of all nodes. If it is set, routes list
	// only this address.
	Front string
	// Dialed makes routes list the address that the client dialed, which differs from Own behind a
	// port mapping. Use it only with a single node.
	Dialed bool
	// External returns the address for a client of an external port that does not say which address it has dialed.
	External     func(external.Addr) string
	Reach        *reach.Tracker   // records routes and the hosts that use them; may be nil
	TopicMissing missing.Hook     // may be nil
	Guide        *wrongport.Guide // responds to clients that need another port; may be nil
	// Guard authenticates and authorizes calls. If it is nil, everything is allowed.
	Guard *access.Guard
	// Audit, if set, records the calls that Guard rejects in the audit log.
	Audit func(audit.Record)
	// TLSOnly rejects plaintext connections.
	TLSOnly bool
	// PeerTLS, if set, verifies the certificates of other nodes. It applies only if TLS is set.
	PeerTLS *tls.Config
	// MaxDelay is how far ahead a message may be scheduled.
	MaxDelay time.Duration
	// MaxRetryDelay, if not 0, limits the delay of a push consumer's retry.
	MaxRetryDelay time.Duration
	Reflection    bool
	// Meters receives the call metrics. If it is nil, none are recorded.
	Meters metric.MeterProvider
	// Consuming limits consumers' requests. The zero value means StandardConsuming.
	Consuming Consuming
	// Sent, if not nil, is called for each SendMessage with its status code and duration.
	Sent   func(code int32, micros int64)
	Log    *slog.Logger
	Memory *memory.Limits // may be nil
	// Nodes, if not nil, reports whether an address belongs to another node; see memory.Limits.AdmitConnection.
	Nodes func(netip.Addr) bool
}

// Consuming holds the limits on consumers' requests.
type Consuming struct {
	InvisibleMin, InvisibleMax time.Duration // range of lease durations
	PollMax                    time.Duration // longest long poll
	ReceiveMax                 int32         // most messages per receive
}

// StandardConsuming returns the default limits of RocketMQ's proxy.
func StandardConsuming() Consuming {
	return Consuming{10 * time.Second, 12 * time.Hour, 20 * time.Second, 32}
}

// Server limits.
const (
	maxPeerResponse = 16 << 20 // largest response from another node, in bytes
	maxClients      = 100_000
	maxIDBytes      = 255
	drainTimeout    = 5 * time.Second // wait for calls in flight at shutdown
)

// Server implements the MessagingService.
type Server struct {
	pb.UnimplementedMessagingServiceServer

	o         Options
	calls     *h2.Server
	health    *health.Server
	listener  *sniff.Listener
	clients   clients
	renewals  renewals
	receiving activeReceives
	roamers   roamers
	peers     peers
	meters    *meters // nil if metrics are off
	warnings  *limitlog.Log
	stop      chan struct{}
	wg        sync.WaitGroup
}

// Start opens the port and serves calls until Shutdown.
func Start(o Options) (*Server, error) {
	if len(o.Key) < keyBytes {
		return nil, fmt.Errorf("grpcapi: receipt signing key has %d bytes, need at least %d", len(o.Key),
			keyBytes)
	}
	if n := len(o.SecondaryKey); n > 0 && n < keyBytes {
		return nil, fmt.Errorf("grpcapi: secondary receipt signing key has %d bytes, need at least %d", n, keyBytes)
	}
	if o.TLSOnly && o.TLS == nil {
		return nil, errors.New("grpcapi: TLS is required, but no certificate is configured")
	}
	if o.Consuming == (Consuming{}) {
		o.Consuming = StandardConsuming()
	}
	o.Memory = o.Memory.OrDefault()
	s := &Server{o: o, warnings: limitlog.New(o.Log, ""), health: health.NewServer(), stop: make(chan struct{})}
	serving := h2.Options{Codec: encoding.GetCodecV2("proto"), Direct: s.direct, Log: o.Log, Memory: o.Memory, Nodes: o.Nodes,
		Unserved: s.redirect}
	if o.Meters != nil {
		var err error
		s.meters, err = newMeters(o.Meters)
		if err != nil {
			return nil, err
		}
		serving.Unary, serving.Stream = s.meters.unary, s.meters.stream
	}
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, fmt.Errorf("gRPC: %w", err)
	}
	l = socket.Reserving(l, socket.Clients, o.Nodes)
	s.calls, s.listener = h2.New(serving), newSniffer(l, o.TLS, o.TLSOnly, o.Guide, o.Log)
	s.clients.by, s.peers.tls = map[clientKey]*client{}, o.peerTLS()
	s.renewals.init()
	s.receiving.all = map[*receiveCall]struct{}{}
	pb.RegisterMessagingServiceServer(s.calls, s)
	healthpb.RegisterHealthServer(s.calls, s.health)
	if o.Reflection {
		reflection.Register(s.calls)
	}
	s.wg.Go(func() {
		if err := s.calls.Serve(s.listener); err != nil {
			o.Log.Error("gRPC server failed", "err", err)
		}
	})
	s.wg.Go(s.renew)
	s.wg.Go(s.expire)
	s.wg.Go(s.roam)
	return s, nil
}

// Addr returns the address that the server listens on.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Full reports whether the port is at or just below its limit of connections.
func (s *Server) Full() bool { return s.listener.Full() }

// SetServing sets the status that the health service reports to load balancers. The server handles calls either way.
func (s *Server) SetServing(serving bool) {
	status := healthpb.HealthCheckResponse_NOT_SERVING
	if serving {
		status = healthpb.HealthCheckResponse_SERVING
	}
	s.health.SetServingStatus("", status)
}

// Serve takes over a connection from an external.Port.
func (s *Server) Serve(c net.Conn) { s.calls.ServeConn(c) }

// ClientConnections returns the number of connections on which a client, rather than another node, has made a call.
func (s *Server) ClientConnections() int { return s.calls.Marked() }

// DismissExternal tells the clients of the external ports to reconnect. Close those ports first.
func (s *Server) DismissExternal() {
	s.calls.GoAway(func(local net.Addr) bool {
		_, isExternal := local.(external.Addr)
		return isExternal
	})
}

// Shutdown tells clients to reconnect to another node, and waits for the calls in flight to complete.
func (s *Server) Shutdown(ctx context.Context) error {
	s.health.Shutdown()
	close(s.stop)
	s.receiving.stop()
	err := s.listener.Close()
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	s.calls.Shutdown(ctx)
	s.peers.close()
	s.wg.Wait()
	return err
}

// member returns the Member for the named broker group, or nil if there is none.
func (s *Server) member(name string) *Member {
	for _, m := range s.o.Members() {
		if m.Name == name {
			return m
		}
	}
	return nil
}
