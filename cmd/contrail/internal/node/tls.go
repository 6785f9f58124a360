package node

import (
	"cmp"
	"crypto/tls"
	"fmt"
	"io"
	"net"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/external"
	"github.com/contrailmq/contrail/broker/protocol/wrongport"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startTLS loads the certificates, and sets the identity that this node uses for requests to other nodes.
func (n *node) startTLS() error {
	if err := n.loadCertificates(); err != nil {
		return err
	}
	n.stops.AddFunc(n.certs.Watch(n.hangups))
	n.tls = n.clientPortTLS(n.conf.Remoting.TLS)
	admin.CurrentIdentity.Store(&admin.Identity{As: n.ownIdentity(), TLS: n.peerTLS()})
	return nil
}

// clientPortTLS returns the TLS configuration for a port that serves clients, or nil if mode disables TLS.
func (n *node) clientPortTLS(mode string, protocols ...string) *tls.Config {
	if mode == config.TLSDisabled {
		return nil
	}
	return n.certs.ByUse[inspect.UseClients].ServerConfig(protocols...)
}

// verifiedPeerTLS returns a configuration that verifies the client ports of other nodes, or nil without grpc.ca.
func (n *node) verifiedPeerTLS() *tls.Config {
	if n.conf.GRPC.CA == "" {
		return nil
	}
	return n.certs.ByUse[inspect.UseClients].PeerConfig()
}

// peerTLS returns the TLS configuration for dialing other nodes' brokers and name servers, or nil for plaintext.
func (n *node) peerTLS() *tls.Config {
	switch verified := n.verifiedPeerTLS(); {
	case n.conf.Remoting.TLS == config.TLSDisabled:
		return nil
	case verified != nil:
		return verified
	case n.conf.Remoting.TLS == config.TLSEnforcing:
		return admin.InsecureTLSConfig()
	}
	return nil
}

// replicationTLS returns the configuration for mutual TLS on the replication port, or nil for plaintext.
func (n *node) replicationTLS() *tls.Config {
	if s := n.certs.ByUse[inspect.UseReplication]; s != nil {
		return s.PeerConfig()
	}
	return nil
}

// listenConsole opens the console's port and returns its preferred URL scheme. With a certificate, the port accepts both
// TLS and plaintext even if HTTPS is enforced, because health checks and redirects use plaintext.
func (n *node) listenConsole() (l net.Listener, scheme string, err error) {
	l, err = net.Listen("tcp", n.conf.Console.Listen)
	if err != nil {
		return nil, "", err
	}
	o, scheme := sniff.Options{Warnings: limitlog.New(n.log, "console: ")}, "http"
	if proxies, _ := n.conf.External.Proxies(); len(proxies) > 0 { // validated by Config.Check
		o.Preamble = func(c *sniff.Conn) error { return external.SkipProxyHeader(c, proxies) }
	}
	if s := n.certs.ByUse[inspect.UseConsole]; s != nil {
		o.TLS, scheme = s.ServerConfig("http/1.1"), "https"
	}
	o.Check = func(c *sniff.Conn, startsTLS bool) error {
		if n.guide.Answer(c, wrongport.Console) {
			return sniff.ErrSilent
		}
		if startsTLS && o.TLS == nil {
			// HTTPS clients recognize a plaintext response, and report it as such.
			_, _ = io.WriteString(c, "HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n")
			return fmt.Errorf("the peer started a TLS handshake, but the console has no certificate (if it is a remoting client: %s)",
				n.guide.Directions(wrongport.Console, wrongport.NameServer))
		}
		return nil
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
