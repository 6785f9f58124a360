package groups

import (
	"maps"
	"net"
	"slices"
	"sync"
)

// OwnAddr returns the address at which this process reaches its own replica of the first broker group. A single node does
// not dial its advertised address, because a port mapping may not work from inside a container.
func (s *Set) OwnAddr() string {
	b := s.Meta()
	host, port, _ := net.SplitHostPort(b.Listen)
	switch {
	case s.Replicated() || !s.Mapped:
		return b.Store.String()
	case host == "" || net.ParseIP(host).IsUnspecified():
		return net.JoinHostPort("127.0.0.1", port)
	}
	return b.Listen
}

// Addr returns the address at which this node reaches a replica of a broker group. In a cluster, clients dial it too.
func (s *Set) Addr(group string, member uint64) string {
	if s.Replicated() {
		if p := s.Node(member); p != nil && p.Brokers[group] != "" {
			return p.Brokers[group]
		}
		g, _ := s.Topology().Group(group)
		return g.Addrs[member]
	}
	return s.OwnAddr()
}

// LeaderAddr returns a function that looks up the address of the leader of b's group, or nil on a
// single node.
func (s *Set) LeaderAddr(b *Replica) func() (string, bool) {
	if !s.Replicated() {
		return nil
	}
	return func() (string, bool) {
		addr := s.Addr(b.Name, s.Leader(b))
		return addr, addr != ""
	}
}

// OtherAddrs returns the addresses of b's broker group on the other nodes.
func (s *Set) OtherAddrs(b *Replica) (all []string) {
	for _, p := range s.Others() {
		if addr := s.Addr(b.Name, p.ID); addr != "" {
			all = append(all, addr)
		}
	}
	return all
}

// IsOwnAddr reports whether addr is the address of a replica in this node's cluster.
func (s *Set) IsOwnAddr(addr string) bool {
	var all []string
	for _, p := range s.Nodes {
		all = slices.AppendSeq(all, maps.Values(p.Brokers))
	}
	for _, g := range s.Topology().Groups {
		all = slices.AppendSeq(all, maps.Values(g.Addrs))
	}
	return slices.Contains(all, addr)
}

// GRPCOthers returns the gRPC addresses of the other nodes.
func (s *Set) GRPCOthers() (all []string) {
	for _, k := range s.Nodes {
		if k.ID != s.Self && k.GRPC != "" {
			all = append(all, k.GRPC)
		}
	}
	return all
}

// HasLeft reports whether another node has been drained, has no replica and is unreachable. It stays in the configuration, but no answer
// depends on it.
func (s *Set) HasLeft(id uint64) bool {
	_, drained := s.Topology().Drained[id]
	return drained && id != s.Self && s.Net != nil && !s.Net.Connected(id) && !s.HoldsReplica(id)
}

// Remaining returns the other nodes, except those that have left.
func (s *Set) Remaining() []Node {
	return slices.DeleteFunc(s.Others(), func(n Node) bool { return s.HasLeft(n.ID) })
}

// AskOthers calls ask with the address of each Remaining node at the same time. It returns those nodes, and the results in their order.
func AskOthers[R any](s *Set, ask func(addr string) R) ([]Node, []R) {
	others := s.Remaining()
	results := make([]R, len(others))
	var requests sync.WaitGroup
	for i, n := range others {
		requests.Go(func() { results[i] = ask(n.Brokers[s.Meta().Name]) })
	}
	requests.Wait()
	return others, results
}
