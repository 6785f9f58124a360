package grpcapi

import (
	"slices"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/contrailmq/contrail/broker/state/message"
)

// Apache RocketMQ ignores the namespace of a gRPC client. Earlier releases of Contrail always
// prefixed names with it, as remoting clients do themselves: namespace%name. To support both
// setups, the prefixed name is used if it exists, and the plain name otherwise.

// topicName returns the name of the topic that r refers to.
func (s *Server) topicName(r *pb.Resource) string {
	if r.GetResourceNamespace() == "" {
		return r.GetName()
	}
	prefixed := r.GetResourceNamespace() + "%" + r.GetName()
	if s.anyMember(func(m *Member) bool { _, ok := m.topic(prefixed); return ok }) {
		return prefixed
	}
	return r.GetName()
}

// groupName returns the name of the consumer group that r refers to. It prefers an existing group,
// so that consumers keep their offsets. A new group gets the namespace prefix only if some topic
// has that prefix.
func (s *Server) groupName(r *pb.Resource) string {
	if r.GetResourceNamespace() == "" || r.GetName() == "" {
		return r.GetName()
	}
	prefix := r.GetResourceNamespace() + "%"
	for _, name := range []string{prefix + r.GetName(), r.GetName()} {
		if s.anyMember(func(m *Member) bool { _, ok := m.group(name); return ok }) {
			return name
		}
	}
	if s.anyMember(func(m *Member) bool { return m.Service.Admin.HasTopicWithPrefix(prefix) }) {
		return prefix + r.GetName()
	}
	return r.GetName()
}

func (s *Server) anyMember(f func(*Member) bool) bool { return slices.ContainsFunc(s.o.Members(), f) }

// resourceOf splits a topic's name into namespace and name. The percent signs of retry and dead-letter topics do not
// separate a namespace.
func resourceOf(name string) *pb.Resource {
	if _, owned := message.OwnerOf(name); owned {
		return &pb.Resource{Name: name}
	}
	if ns, rest, ok := strings.Cut(name, "%"); ok {
		return &pb.Resource{ResourceNamespace: ns, Name: rest}
	}
	return &pb.Resource{Name: name}
}
