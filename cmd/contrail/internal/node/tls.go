package node

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"slices"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/nodetls"
	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/external"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/broker/replica/transport"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startTLS loads the certificates, and sets the identity that this node uses for requests to other nodes.
func (n *node) startTLS() error {
	if err := n.loadCertificates(); err != nil {
		return err
	}
	n.stops.AddFunc(n.certs.Watch(n.hangups))
	if r := &n.conf.Replication; r.On() {
		keys, err := r.Keys()
		if err != nil {
			return err
		}
		if n.nodeTLS, err = nodetls.New(keys.Primary, keys.Secondary); err != nil {
			return err
		}
	}
	n.tls = n.nodeTLS.Server(n.clientPortTLS(n.conf.Remoting.TLS))
	admin.CurrentIdentity.Store(&admin.Identity{As: n.ownIdentity(), TLS: n.peerTLS(n.conf.Remoting.TLS)})
	return nil
}

// clientPortTLS returns the TLS configuration for a port that serves clients, or nil if mode disables TLS.
func (n *node) clientPortTLS(mode string, protocols ...string) *tls.Config {
	if mode == config.TLSDisabled {
		return nil
	}
	return n.certs.ByUse[inspect.UseClients].ServerConfig(protocols...)
}

// peerTLS returns the TLS configuration for dialing other nodes' client ports, which have the given mode, or nil for
// plaintext.
func (n *node) peerTLS(mode string) *tls.Config {
	hasOwnCA := n.conf.GRPC.CA != "" && mode != config.TLSDisabled
	if n.nodeTLS == nil || hasOwnCA || n.conf.Replication.TLS.Mode == config.TLSDisabled {
		return n.clientTLS(mode)
	}
	return n.nodeTLS.Client(n.hasEarlierPeer)
}

// hasEarlierPeer reports whether a node is connected whose client ports cannot prove the cluster key. Only a holder of the
// key can make that true, and it ends with a rolling upgrade.
func (n *node) hasEarlierPeer() bool {
	network := n.network.Load()
	return network != nil && slices.ContainsFunc(network.Peers(), func(p transport.PeerStatus) bool { return p.Earlier })
}

// clientTLS is like peerTLS, but does not use the cluster key.
func (n *node) clientTLS(mode string) *tls.Config {
	switch {
	case mode == config.TLSDisabled:
		return nil
	case n.conf.GRPC.CA != "":
		return n.certs.ByUse[inspect.UseClients].PeerConfig()
	case mode == config.TLSEnforcing:
		return admin.InsecureTLSConfig()
	}
	return nil
}

// replicationTLS returns the configuration for both ends of a connection to the replication port, or nil for plaintext.
func (n *node) replicationTLS() *tls.Config {
	switch configured, mode := n.certs.ByUse[inspect.UseReplication], n.conf.Replication.TLS.Mode; {
	case mode == config.TLSDisabled:
		return nil
	case configured == nil:
		return n.nodeTLS.BothWays(nil)
	case mode == config.TLSEnforcing:
		return configured.PeerConfig()
	default:
		return n.nodeTLS.BothWays(configured.PeerConfig())
	}
}

// listenConsole opens the console's port and returns its preferred URL scheme. The port accepts plaintext even if HTTPS
// is enforced, because health checks and redirects use it. Without a configured certificate, it presents a generated one,
// so that commands can encrypt their secrets.
func (n *node) listenConsole() (l net.Listener, scheme string, err error) {
	o, scheme := sniff.Options{Warnings: limitlog.New(n.log, "console: ")}, "http"
	if proxies, _ := n.conf.External.Proxies(); len(proxies) > 0 { // validated by Config.Check
		o.Preamble = func(c *sniff.Conn) error { return external.SkipProxyHeader(c, proxies) }
	}
	if s := n.certs.ByUse[inspect.UseConsole]; s != nil {
		o.TLS, scheme = s.ServerConfig("http/1.1"), "https"
	} else if n.conf.Console.TLS != config.TLSDisabled {
		generated, err := certs.Generate(inspect.UseConsole, "")
		if err != nil {
			return nil, "", err
		}
		o.TLS = generated.ServerConfig("http/1.1")
	}
	o.Check = func(c *sniff.Conn, startsTLS bool) error {
		if n.guide.Answer(c, wrongport.Console) {
			return sniff.ErrSilent
		}
		if startsTLS && (o.TLS == nil || scheme == "http" && !slices.Contains(c.OfferedProtocols(), "http/1.1")) {
			// HTTPS clients recognize a plaintext response, and report it as such.
			_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")
			return fmt.Errorf("the peer started a TLS handshake, but the console has no certificate (if it is a remoting client: %s)",
				n.guide.Directions(wrongport.Console, wrongport.NameServer))
		}
		return nil
	}
	if l, err = net.Listen("tcp", n.conf.Console.Listen); err != nil {
		return nil, "", err
	}
	return sniff.Listen(socket.Reserving(l, socket.Operators, nil), o), scheme, nil
}

// loadCertificates loads the configured certificates. If the client ports have none, it generates one: most RocketMQ 5
// clients use TLS by default but do not verify the certificate.
func (n *node) loadCertificates() (err error) {
	if err := n.certs.Load(n.conf.Certificates()); err != nil {
		return err
	}
	offersTLS := n.conf.Remoting.TLS != config.TLSDisabled || n.conf.GRPC.TLS != config.TLSDisabled ||
		cmp.Or(n.conf.External.TLS, config.TLSDisabled) != config.TLSDisabled
	if offersTLS && n.certs.ByUse[inspect.UseClients] == nil {
		_, advertise := n.conf.GRPCAddresses()
		host, _, _ := net.SplitHostPort(advertise)
		n.certs.ByUse[inspect.UseClients], err = certs.Generate(inspect.UseClients, host)
	}
	return err
}
