// Package external opens the ports for clients in other networks. Such a port accepts remoting and gRPC, each with or
// without TLS, and the PROXY protocol from trusted addresses. It identifies a connection's client and protocol, and then
// hands the connection to that protocol's server. See ADR 37.
//
// Each port has one goroutine in addition to those of its sniff.Listener.
//
// broker/protocol/remoting/gateway.go routes the remoting requests, and broker/observe/reach finds the hosts that cannot use their routes.
// See ADR 37.
package external

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/sniff"
	"github.com/contrailmq/contrail/broker/base/socket"
)

// A Protocol describes how the connections of one protocol are served.
type Protocol struct {
	// Serve takes over a connection, whose local address is an Addr. It must not block. If it is nil, the protocol is off.
	Serve          func(net.Conn)
	Plaintext, TLS bool // the kinds of connections that are accepted
}

// Options configures a port.
type Options struct {
	Listen string
	Broker string // the broker group that the port belongs to, or "" for the port that all of them share
	// Proxies lists the networks whose connections must start with a PROXY protocol header. No other connection may.
	Proxies        []netip.Prefix
	TLS            *tls.Config // nil if neither protocol accepts TLS
	Remoting, GRPC Protocol
	Log            *slog.Logger
	Admit          func() bool // if not nil, reports whether there is memory for another connection
}

// Addr is the local address of a connection to an external port. With the PROXY protocol, it is the address at which the
// client reached the proxy.
type Addr struct {
	netip.AddrPort
	Broker string // see Options.Broker
}

// Network implements net.Addr.
func (Addr) Network() string { return "tcp" }

// A Port is an open external port.
type Port struct {
	listener *sniff.Listener
	done     chan struct{}
}

// Listen opens a port and accepts connections until Close.
func Listen(o Options) (*Port, error) {
	l, err := net.Listen("tcp", o.Listen)
	if err != nil {
		return nil, err
	}
	p := &Port{done: make(chan struct{}), listener: sniff.Listen(socket.Reserving(l, socket.Clients, nil), sniff.Options{
		TLS: o.TLS, Preamble: o.readProxyHeader, Check: o.checkTLS, Finish: o.identify,
		Warnings: limitlog.New(o.Log, "external listener: "),
	})}
	go func() {
		defer close(p.done)
		for {
			c, err := p.listener.Accept()
			if err != nil {
				return
			}
			c.(*conn).serve(c)
		}
	}()
	return p, nil
}

// Addr returns the address that the port listens on.
func (p *Port) Addr() net.Addr { return p.listener.Addr() }

// Close stops accepting connections. Those that were handed over stay open.
func (p *Port) Close() error {
	err := p.listener.Close()
	<-p.done
	return err
}

func (o *Options) checkTLS(_ *sniff.Conn, startsTLS bool) error {
	if startsTLS && o.TLS == nil {
		return errors.New("the peer started a TLS handshake, but TLS is disabled")
	}
	return nil
}

// A conn is a connection whose protocol is known.
type conn struct {
	*sniff.Conn
	socket net.Conn // below TLS, if there is any
	local  Addr
	serve  func(net.Conn)
}

func (c *conn) LocalAddr() net.Addr { return c.local }

// Close closes the socket without TLS's closing message, because writing that can block.
func (c *conn) Close() error { return c.socket.Close() }

// identify recognizes the protocol by the first bytes after the TLS handshake, if there was one. HTTP/2 starts with "PRI ".
// A remoting frame starts with its length, whose first byte is at most 1.
func (o *Options) identify(stream net.Conn) (net.Conn, error) {
	c := &conn{Conn: sniff.NewConn(stream), socket: stream, local: Addr{addrPort(stream.LocalAddr()), o.Broker}}
	secured, isTLS := stream.(*tls.Conn)
	if isTLS {
		c.socket = secured.NetConn()
	}
	start, err := c.Peek(4)
	if err != nil {
		return nil, sniff.ErrSilent
	}
	name, p := "remoting", o.Remoting
	switch text := string(start); {
	case text == "PRI ":
		name, p = "gRPC", o.GRPC
	case text == "PROX" || text == "\r\n\r\n":
		return nil, errors.New("the peer sent a PROXY protocol header, but is not listed in external.trustedProxies")
	case start[0] > 1:
		return nil, fmt.Errorf("the peer speaks neither remoting nor gRPC: it started with %q", text)
	}
	switch {
	case p.Serve == nil:
		return nil, fmt.Errorf("%s is off on this node", name)
	case isTLS && !p.TLS:
		return nil, fmt.Errorf("the peer uses TLS, which is disabled for %s", name)
	case !isTLS && !p.Plaintext:
		return nil, fmt.Errorf("the peer did not start a TLS handshake, but TLS is enforced for %s", name)
	case o.Admit != nil && !o.Admit():
		return nil, errors.New("the remaining memory for connections (connection_bytes) is reserved for internal clients; raise memoryBytes")
	}
	c.serve = p.Serve
	return c, nil
}

func addrPort(a net.Addr) netip.AddrPort {
	at, _ := netip.ParseAddrPort(a.String())
	return netip.AddrPortFrom(at.Addr().Unmap().WithZone(""), at.Port())
}
