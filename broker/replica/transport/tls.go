package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/base/sniff"
	sockets "github.com/contrailmq/contrail/broker/base/socket"
)

var (
	errPeerHasNoTLS = errors.New("the peer closed the connection in the TLS handshake; it has no TLS, or is stopping")
	errPlaintext    = errors.New("the peer did not start a TLS handshake, but this node enforces TLS")
	errNoTLS        = errors.New("the peer started a TLS handshake, but TLS is not enabled on this node")
)

// dial connects to addr and completes the TLS handshake, if there is one, within the handshake timeout. It returns the
// connection to use and the socket below it, which are the same for plaintext. Close the socket rather than the
// connection: closing a TLS connection sends an alert, which can block for seconds.
//
// With Options.AllowPlaintext, dial tries again in plaintext if the peer hangs up without a TLS response, as a node
// without TLS does. It never does so after a certificate was rejected. Anyone on the network can cause such a hang-up, so the
// handshake that follows fails unless the peer really has no TLS; see hasTLSMark.
func (t *Transport) dial(ctx context.Context, addr string) (conn, socket net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, t.limits.handshake)
	defer cancel()
	d := net.Dialer{KeepAliveConfig: keepAlive}
	socket, err = d.DialContext(ctx, "tcp", addr)
	sockets.NoteDial(err)
	if err != nil || t.tls == nil {
		return socket, socket, err
	}
	secured := tls.Client(&recordSink{Conn: socket}, t.tlsFor(addr))
	if err = secured.HandshakeContext(ctx); err == nil {
		return secured, socket, nil
	}
	socket.Close()
	switch {
	case !errors.Is(err, io.EOF) && !platform.Is(err, syscall.ECONNRESET):
		return nil, nil, fmt.Errorf("TLS: %w", err)
	case !t.opts.AllowPlaintext:
		return nil, nil, errPeerHasNoTLS
	}
	socket, err = d.DialContext(ctx, "tcp", addr)
	sockets.NoteDial(err)
	return socket, socket, err
}

// tlsFor returns the TLS configuration for dialing addr. ServerName defaults to addr's host.
func (t *Transport) tlsFor(addr string) *tls.Config {
	c := t.tls.Clone()
	if host, _, err := net.SplitHostPort(addr); err == nil && c.ServerName == "" {
		c.ServerName = host
	}
	return c
}

// negotiate waits for the first byte of an accepted socket, and returns the connection to use on top of it.
func (t *Transport) negotiate(socket net.Conn) (net.Conn, error) {
	c := sniff.NewConn(socket)
	switch startsTLS, err := c.StartsTLS(); {
	case err != nil:
		return nil, fmt.Errorf("handshake: %w", err)
	case startsTLS && t.tls == nil:
		return nil, errNoTLS
	case startsTLS:
		return tls.Server(c, t.tls), nil
	case t.tls != nil && !t.opts.AllowPlaintext:
		return nil, errPlaintext
	}
	return c, nil
}

func usesTLS(conn net.Conn) bool {
	_, ok := conn.(*tls.Conn)
	return ok
}
