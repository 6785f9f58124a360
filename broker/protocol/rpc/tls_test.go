package rpc

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	number "math/big"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func certificate(t *testing.T) *tls.Config {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{SerialNumber: number.NewInt(1), NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		MinVersion: tls.VersionTLS12}
}

// One port serves TLS and plaintext. If TLS is enforced or disabled, it closes the other kind of
// connection and keeps serving.
func TestOnePortSpeaksBoth(t *testing.T) {
	any := &tls.Config{InsecureSkipVerify: true}
	config := certificate(t)
	for _, c := range []struct {
		name          string
		tls           *tls.Config
		only          bool
		nodes         func(netip.Addr) bool
		plain, secure bool
	}{
		{"permissive", config, false, nil, true, true}, {"enforcing", config, true, nil, false, true},
		{"disabled", nil, false, nil, true, false},
		{"enforcing, of another node", config, true, netip.Addr.IsLoopback, true, true},
	} {
		s, err := Listen(Options{Name: "test", Listen: "127.0.0.1:0", Handler: echo{make(chan struct{}, 1000),
			make(chan struct{}, 1000)}, Log: slog.New(slog.DiscardHandler), TLS: c.tls, TLSOnly: c.only,
			Nodes: c.nodes})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		body := strings.Repeat("x", 300_000) // spans several TLS records, and exceeds the socket's buffer
		for range 2 {
			for _, how := range []struct {
				config *tls.Config
				ok     bool
			}{{nil, c.plain}, {any, c.secure}} {
				k := Client{Addr: s.Addr().String(), Timeout: time.Minute, TLS: how.config}
				for i := range 3 {
					f, err := k.Do(wire.Heartbeat, nil, []byte(body))
					if (err == nil) != how.ok || err == nil && string(f.Body) != body {
						t.Errorf("%s, TLS %v, request %d: %v", c.name, how.config != nil, i, err)
					}
				}
				k.Close()
			}
		}
	}
}

// Stalled TLS handshakes do not block other clients.
func TestStalledHandshakesEnd(t *testing.T) {
	t.Parallel()
	s, err := Listen(Options{Name: "test", Listen: "127.0.0.1:0", Handler: echo{make(chan struct{}, 1000),
		make(chan struct{}, 1000)}, Log: slog.New(slog.DiscardHandler), TLS: certificate(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for range 200 {
		c, err := net.Dial("tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err := c.Write([]byte{handshakeByte, 3, 1}); err != nil {
			t.Fatal(err)
		}
	}
	k := Client{Addr: s.Addr().String(), Timeout: time.Minute, TLS: &tls.Config{InsecureSkipVerify: true}}
	defer k.Close()
	if _, err := k.Do(wire.Heartbeat, nil, nil); err != nil {
		t.Error(err)
	}
}
