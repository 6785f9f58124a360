package grpcapi

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"

	"github.com/contrailmq/contrail/broker/base/limitlog"
	"github.com/contrailmq/contrail/broker/base/sniff"
)

const (
	preface  = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" // RFC 9113, 3.4
	notHTTP2 = "HTTP/1.1 505 HTTP Version Not Supported\r\nContent-Type: text/plain\r\nContent-Length: 60\r\nConnection: close\r\n\r\nThis port serves gRPC (over HTTP/2) for RocketMQ 5 clients.\n"
)

var (
	errNotHTTP2      = errors.New("the peer does not speak HTTP/2")
	errPlain         = errors.New("the peer did not start a TLS handshake, but grpc.tls is enforcing")
	errNoCertificate = errors.New("the peer started a TLS handshake, but grpc.tls is disabled")
)

// newSniffer returns a listener that accepts both TLS and plaintext HTTP/2 on one port, as RocketMQ's proxy does,
// because the SDKs differ in their default. It rejects TLS if config is nil, and plaintext if tlsOnly is set.
func newSniffer(l net.Listener, config *tls.Config, tlsOnly bool, log *slog.Logger) *sniff.Listener {
	check := func(c *sniff.Conn, startsTLS bool) error {
		switch {
		case startsTLS && config == nil:
			return errNoCertificate
		case startsTLS:
			return nil
		case tlsOnly:
			return errPlain
		}
		return checkPreface(c)
	}
	return sniff.Listen(l, sniff.Options{TLS: config, Check: check, Warnings: limitlog.New(log, "gRPC: ")})
}

// checkPreface checks that the connection starts with the HTTP/2 preface, without consuming it. If the peer
// appears to use HTTP/1, as curl does, it is sent a response that explains what this port is for.
func checkPreface(c *sniff.Conn) error {
	for n := 1; n <= len(preface); n++ {
		b, err := c.Peek(n)
		if err != nil {
			return fmt.Errorf("%w: incomplete connection preface: %w", errNotHTTP2, err)
		}
		if b[n-1] == preface[n-1] {
			continue
		}
		if 'A' <= b[0] && b[0] <= 'Z' {
			_, _ = c.Write([]byte(notHTTP2))
		}
		return errNotHTTP2
	}
	return nil
}
