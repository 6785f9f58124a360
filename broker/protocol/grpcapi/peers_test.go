package grpcapi

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"testing"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/connectivity"
)

// A full pool closes only idle connections. If none is idle, a request for another connection (lane) to a known node
// shares an existing one, and a request for a new node gets an error.
func TestOnlyIdleConnectionsToNodesAreClosed(t *testing.T) {
	var p peers
	defer p.close()
	get := func(address string, lane int) *peerConn {
		t.Helper()
		c, err := p.get(address, lane)
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	closed := func(c *peerConn) bool { return c.conn.GetState() == connectivity.Shutdown }
	var all []*peerConn
	for i := range maxPeerConns {
		all = append(all, get(fmt.Sprint("127.0.0.1:", 1+i/mirrorLanes), i%mirrorLanes))
	}
	idle := all[7]
	idle.release()
	next := get("127.0.0.1:99", 0)
	for i, c := range all {
		if closed(c) != (c == idle) {
			t.Errorf("connection %d is closed: %t", i, closed(c))
		}
	}
	if shared := get("127.0.0.1:99", 1); shared != next {
		t.Error("a second lane of a node has a connection of its own beyond the limit")
	}
	if c, err := p.get("127.0.0.1:100", 0); err == nil {
		t.Errorf("another node has a connection, too: %v", c)
	}
	next.release()
	if closed(next) {
		t.Error("a connection was closed while in use")
	}
	next.release()
	get("127.0.0.1:100", 0)
	if !closed(next) {
		t.Error("the only idle connection was not closed")
	}
}

// A peer whose certificate is rejected receives no call, so the caller may try another node.
func TestPeerCertificateIsVerified(t *testing.T) {
	b := start(t)
	for _, verifying := range []*tls.Config{nil, {RootCAs: x509.NewCertPool()}} {
		o := Options{TLS: certificate(t), PeerTLS: verifying}
		p := peers{tls: o.peerTLS()}
		defer p.close()
		c, err := p.get(b.server.Addr().String(), 0)
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.QueryRoute(as("p"), &pb.QueryRouteRequest{})
		if rejected := verifying != nil; (err != nil) != rejected || isDialError(err) != rejected {
			t.Errorf("verifying %t: %v", rejected, err)
		}
	}
}
