package groups

import (
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/service"
)

// GRPCMember returns the gRPC server's view of a replica whose remoting port is open. own is a single node's gRPC address.
func (s *Set) GRPCMember(b *Replica, own string, rejected func(remoting.Rejection)) *grpcapi.Member {
	return &grpcapi.Member{
		Name: b.Name, Service: b.Svc, Clients: b.Remoting.Load().Clients(), Flush: b.Journal.Flush, Leader: s.grpcLeader(b, own),
		Copied: b.CopiedCatalog,
		OnReject: func(c *service.Client, a grpcapi.CallInfo, err *service.Error) {
			rejected(remoting.Rejection{Request: err.Code, Code: err.Code, Stops: stopsOf(a), Repeat: a.Repeat,
				Denial: a.Call == grpcapi.CallAccessControl,
				Client: c.Identity().ClientID, Addr: c.AddrText(),
				Topic: a.Topic, Group: a.Group, Keys: a.Keys, Text: a.Call + ": " + err.Text})
		},
	}
}

func stopsOf(a grpcapi.CallInfo) remoting.Stops {
	switch {
	case a.Call == "SendMessage" || a.Call == grpcapi.CallAccessControl && a.Group == "":
		return remoting.StopsSending
	case a.Call == "Heartbeat" || a.Call == "Telemetry" || a.Call == grpcapi.CallAccessControl:
		return remoting.StopsConsuming
	}
	return remoting.StopsNothing
}

// grpcLeader returns a function that looks up the gRPC address of the leader of b's group.
func (s *Set) grpcLeader(b *Replica, own string) func() (string, bool) {
	if !s.Replicated() {
		return func() (string, bool) { return own, own != "" }
	}
	return func() (string, bool) {
		k := s.Node(s.Leader(b))
		if k == nil {
			return "", false
		}
		return k.GRPC, k.GRPC != ""
	}
}
