package node

import (
	"cmp"
	"fmt"
	"time"

	"go.opentelemetry.io/otel"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/protocol/external"
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/broker/protocol/remoting"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startGRPC opens the gRPC port, unless gRPC is off.
func (n *node) startGRPC() error {
	listen, advertise := n.conf.GRPCAddresses()
	if listen == "" {
		return nil
	}
	keys, err := n.signingKeys()
	if err != nil {
		return err
	}
	front := ""
	if n.conf.Replication.On() {
		front = n.conf.GRPC.Advertise
	}
	s, err := grpcapi.Start(grpcapi.Options{
		Listen: listen, TLS: n.clientPortTLS(n.conf.GRPC.TLS, "h2"), PeerTLS: n.verifiedPeerTLS(),
		Key: keys.Primary, SecondaryKey: keys.Secondary, Members: n.groups.GRPCMembers, MissingRoutes: n.missingRoutes,
		MaxDelay: time.Duration(n.conf.Timers.MaxDelay), MaxRetryDelay: time.Duration(n.conf.Timers.MaxRetryDelay),
		Reflection: n.conf.GRPC.Reflection, Log: n.log, Meters: otel.GetMeterProvider(), Own: advertise,
		Others: n.groups.GRPCOthers, Front: front, TLSOnly: n.conf.GRPC.TLS == config.TLSEnforcing, Guard: n.guard,
		Audit: n.auditRecorder(), Memory: n.memory, Standby: n.site.PeerGRPC, Reach: &n.reach, Nodes: n.hosts.Has,
		TopicMissing: n.topicMissing, Guide: n.guide,
		External: func(a external.Addr) string { return n.conf.External.SharedAddress(a.AddrPort, a.Broker) },
		Dialed:   !n.conf.Replication.On() && n.conf.GRPC.Advertise == "",
		Consuming: grpcapi.Consuming{InvisibleMin: time.Duration(n.conf.GRPC.InvisibleMin),
			InvisibleMax: time.Duration(n.conf.GRPC.InvisibleMax), PollMax: time.Duration(n.conf.GRPC.PollMax),
			ReceiveMax: n.conf.GRPC.ReceiveMax},
		Sent: func(code int32, micros int64) { n.latency.Observe(metrics.GRPCSend, code, micros, false) },
	})
	if err != nil {
		return fmt.Errorf("%w (grpc.listen)", err)
	}
	n.stops.Add(s.Shutdown)
	n.log.Info("gRPC server listening", "address", s.Addr(), "clientsDial", cmp.Or(front, advertise), "tls", n.conf.GRPC.TLS,
		"certificate", cmp.Or(n.conf.GRPC.Cert, "self-signed, generated at startup"))
	n.grpc = s
	return nil
}

// grpcMember returns the gRPC server's view of a replica.
func (n *node) grpcMember(b *groups.Replica, rejected func(remoting.Rejection)) *grpcapi.Member {
	return &grpcapi.Member{
		Name: b.Name, Service: b.Svc, Clients: b.Remoting.Load().Clients(), Flush: b.Journal.Flush, Leader: n.grpcLeader(b),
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
func (n *node) grpcLeader(b *groups.Replica) func() (string, bool) {
	r := &n.conf.Replication
	if !r.On() {
		_, own := n.conf.GRPCAddresses()
		return func() (string, bool) { return own, own != "" }
	}
	return func() (string, bool) {
		k := r.Node(n.groups.Leader(b))
		if k == nil {
			return "", false
		}
		return k.GRPC, k.GRPC != ""
	}
}
