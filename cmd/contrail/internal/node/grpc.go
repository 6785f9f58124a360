package node

import (
	"cmp"
	"fmt"
	"time"

	"go.opentelemetry.io/otel"

	"github.com/contrailmq/contrail/broker/observe/metrics"
	"github.com/contrailmq/contrail/broker/protocol/external"
	"github.com/contrailmq/contrail/broker/protocol/grpcapi"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startGRPC opens the gRPC port, unless gRPC is off.
func (n *node) startGRPC() error {
	listen, advertise := n.conf.GRPCAddresses()
	if listen == "" {
		return nil
	}
	keys, err := n.keys.Signing()
	if err != nil {
		return err
	}
	front := ""
	if n.conf.Replication.On() {
		front = n.conf.GRPC.Advertise
	}
	secured := n.clientPortTLS(n.conf.GRPC.TLS, "h2")
	if secured != nil { // the nodes forward calls with TLS exactly if they offer it to clients
		secured = n.nodeTLS.Server(secured, "h2")
	}
	s, err := grpcapi.Start(grpcapi.Options{
		Listen: listen, TLS: secured, PeerTLS: n.peerTLS(n.conf.GRPC.TLS),
		Key: keys.Primary, SecondaryKey: keys.Secondary, Members: n.groups.GRPCMembers, MissingRoutes: n.missingRoutes,
		MaxDelay: time.Duration(n.conf.Timers.MaxDelay), MaxRetryDelay: time.Duration(n.conf.Timers.MaxRetryDelay),
		Reflection: n.conf.GRPC.Reflection, Log: n.log, Meters: otel.GetMeterProvider(), Own: advertise,
		Others: n.groups.GRPCOthers, Front: front, TLSOnly: n.conf.GRPC.TLS == config.TLSEnforcing, Guard: n.guard,
		Audit: n.auditRecorder(), Memory: n.memory, Standby: n.site.PeerGRPC, Reach: &n.reach, Nodes: n.hosts.Has,
		TopicMissing: n.missing.Record, Guide: n.guide,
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
