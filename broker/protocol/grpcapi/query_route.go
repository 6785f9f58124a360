package grpcapi

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/base/hostport"
	"github.com/contrailmq/contrail/broker/protocol/access"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// QueryRoute returns the topic's queues in all broker groups that have a leader. Each queue lists
// the endpoints of all nodes, leader first. An unknown topic gets TOPIC_NOT_FOUND even if
// auto-creation is enabled, so its producers fail at startup.
func (s *Server) QueryRoute(ctx context.Context, r *pb.QueryRouteRequest) (*pb.QueryRouteResponse, error) {
	if _, st := s.caller(ctx, s.ofTopic(r.GetTopic(), access.Pub|access.Sub|access.Get)); st != nil {
		return &pb.QueryRouteResponse{Status: st}, nil
	}
	name, st := s.checkTopic(r.GetTopic())
	if st != nil {
		return &pb.QueryRouteResponse{Status: st}, nil
	}
	resp := &pb.QueryRouteResponse{Status: statusOK}
	known := false
	var groups [][]*pb.MessageQueue
	for _, m := range s.o.Members() {
		t, ok := m.topic(name)
		if !ok {
			continue
		}
		known = true
		if at, ok := m.Leader(); ok {
			groups = append(groups, queuesOf(r.GetTopic(), &t, s.brokerAt(m.Name, s.dialed(r.GetEndpoints(), at))))
		}
	}
	resp.MessageQueues = interleaved(groups)
	switch {
	case !known:
		resp.Status = topicMissing(name)
	case len(resp.MessageQueues) == 0:
		resp.Status = statusf(pb.Code_HA_NOT_AVAILABLE, "no broker group of topic %s currently has a leader", name)
	}
	return resp, nil
}

// interleaved merges the broker groups' queue lists in round-robin order. A simple consumer
// long-polls one queue after another, and each receive covers all queues of a broker group. If a
// group's queues were adjacent, a message in the next group would wait for one long poll per queue.
func interleaved(groups [][]*pb.MessageQueue) (all []*pb.MessageQueue) {
	for i, more := 0, true; more; i++ {
		more = false
		for _, g := range groups {
			if i < len(g) {
				all, more = append(all, g[i]), true
			}
		}
	}
	return all
}

func queuesOf(topic *pb.Resource, t *catalog.Topic, b *pb.Broker) (queues []*pb.MessageQueue) {
	types := acceptedTypes(t)
	read, write := t.ReadQueues, t.WriteQueues
	if t.Perm&catalog.PermRead == 0 {
		read = 0
	}
	if t.Perm&catalog.PermWrite == 0 {
		write = 0
	}
	for id := range max(read, write) {
		permission := pb.Permission_READ_WRITE
		switch {
		case id >= write:
			permission = pb.Permission_READ
		case id >= read:
			permission = pb.Permission_WRITE
		}
		queues = append(queues,
			&pb.MessageQueue{Topic: topic, Id: id, Permission: permission, Broker: b, AcceptMessageTypes: types})
	}
	return queues
}

const messageTypeAttribute = "message.type"

// acceptedTypes returns the message types that the topic's message.type attribute allows. The
// default is NORMAL.
func acceptedTypes(t *catalog.Topic) []pb.MessageType {
	switch strings.ToUpper(t.Attributes[messageTypeAttribute]) {
	case "FIFO":
		return []pb.MessageType{pb.MessageType_FIFO}
	case "DELAY":
		return []pb.MessageType{pb.MessageType_DELAY}
	case "TRANSACTION":
		return []pb.MessageType{pb.MessageType_TRANSACTION}
	case catalog.TypeLite:
		return []pb.MessageType{pb.MessageType_LITE}
	case catalog.TypePriority:
		return []pb.MessageType{pb.MessageType_PRIORITY}
	case "MIXED":
		return []pb.MessageType{pb.MessageType_NORMAL, pb.MessageType_FIFO, pb.MessageType_DELAY,
			pb.MessageType_TRANSACTION}
	}
	return []pb.MessageType{pb.MessageType_NORMAL}
}

// dialed returns the endpoint that the client was configured with, if Options.Dialed is set and the
// request has exactly one valid address. Otherwise it returns own.
func (s *Server) dialed(e *pb.Endpoints, own string) string {
	if !s.o.Dialed || len(e.GetAddresses()) != 1 {
		return own
	}
	a := e.GetAddresses()[0]
	addr := net.JoinHostPort(strings.Trim(a.GetHost(), "[]"), strconv.Itoa(int(a.GetPort())))
	if hostport.Check(addr) != nil {
		return own
	}
	return addr
}

// brokerAt returns the endpoints of a broker group: the leader, followed by the other nodes that have an IP address of
// the same family, so that a client whose connection breaks can fail over by itself. There is only one endpoint if the
// leader has a DNS name, as SDKs require, or if Options.Front is set.
func (s *Server) brokerAt(name, leader string) *pb.Broker {
	front := s.o.Front != ""
	if front {
		leader = s.o.Front
	}
	e := &pb.Endpoints{Scheme: pb.AddressScheme_DOMAIN_NAME, Addresses: []*pb.Address{addressOf(leader)}}
	ip, err := netip.ParseAddr(e.Addresses[0].Host)
	if err != nil {
		return &pb.Broker{Name: name, Endpoints: e}
	}
	e.Scheme = pb.AddressScheme_IPv4
	if ip.Is6() {
		e.Scheme = pb.AddressScheme_IPv6
	}
	if front {
		return &pb.Broker{Name: name, Endpoints: e}
	}
	nodes := s.nodes()
	if s.o.Standby != nil {
		nodes = append(nodes, s.o.Standby()...)
	}
	for _, at := range nodes {
		a := addressOf(at)
		if other, err := netip.ParseAddr(a.Host); at != leader && err == nil && other.Is6() == ip.Is6() {
			e.Addresses = append(e.Addresses, a)
		}
	}
	return &pb.Broker{Name: name, Endpoints: e}
}

// nodes returns the addresses of all nodes, sorted so that every node reports the same order. It
// returns nil for a single node.
func (s *Server) nodes() []string {
	others := s.others()
	if len(others) == 0 {
		return nil
	}
	all := append(slices.Clone(others), s.o.Own)
	slices.Sort(all)
	return all
}

func addressOf(hostPort string) *pb.Address {
	host, port, _ := net.SplitHostPort(hostPort)
	n, _ := strconv.ParseInt(port, 10, 32)
	return &pb.Address{Host: host, Port: int32(n)}
}
