package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/cmd/contrail/internal/certs/certtest"
)

const day = 24 * time.Hour

func nodeFiles(t *testing.T, ca, own *certtest.Pair) Files {
	f := Files{Section: "replication.tls", Hosts: []string{"127.0.0.1", "node-2.example"}, Mutual: true}
	f.Cert, f.Key = own.Files(t)
	f.CA, _ = ca.Files(t)
	return f
}

func open(t *testing.T, f Files) *Source {
	t.Helper()
	s, err := Open(f)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func install(t *testing.T, f Files, p *certtest.Pair) {
	certtest.Write(t, f.Cert, p.Cert)
	certtest.Write(t, f.Key, p.Key)
}

// connect performs a handshake on loopback. It returns the server's name and the errors of both ends.
func connect(t *testing.T, client, server *tls.Config) (string, error) {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", server)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			defer c.Close()
			err = c.(*tls.Conn).Handshake()
		}
		served <- err
	}()
	c, err := tls.Dial("tcp", l.Addr().String(), client)
	if err != nil {
		return "", errors.Join(err, <-served)
	}
	defer c.Close()
	return c.ConnectionState().PeerCertificates[0].Subject.CommonName, <-served
}

// Invalid files leave the old certificate in use and are reported until they are fixed.
func TestReload(t *testing.T) {
	ca := certtest.NewCA(t, "ca")
	old, renewed := ca.Issue(t, "old"), ca.Issue(t, "renewed", certtest.Valid(-day, 100*day))
	f := nodeFiles(t, ca, old)
	s := open(t, f)
	server := s.ServerConfig()
	expect := func(name string, replaced bool, problem string) {
		t.Helper()
		got, err := s.Reload(time.Now())
		shown := s.Status().ReloadError
		if got != replaced || (err == nil) != (problem == "") || (shown == "") != (problem == "") ||
			!strings.Contains(shown, problem) {
			t.Errorf("got %t, %v and status %q; want %t and %q", got, err, shown, replaced, problem)
		}
		if got, err := connect(t, &tls.Config{RootCAs: ca.Pool()}, server); got != name || err != nil {
			t.Errorf("after %q: the server presents %q, %v; want %s", problem, got, err, name)
		}
	}
	serverOnly := func(c *x509.Certificate) { c.ExtKeyUsage = c.ExtKeyUsage[:1] }
	for problem, damage := range map[string]func(){
		"does not match":      func() { certtest.Write(t, f.Cert, renewed.Cert) },
		"PEM data":            func() { certtest.Write(t, f.Key, "") },
		"no such file":        func() { _ = os.Remove(f.Key) },
		"exceeds the limit":   func() { certtest.Write(t, f.Cert, strings.Repeat("x", maxFileBytes+1)) },
		"1 of its 2":          func() { certtest.Write(t, f.CA, ca.Cert+ca.Cert[:100]) },
		"no PEM certificate":  func() { certtest.Write(t, f.CA, ca.Key) },
		"unknown authority":   func() { install(t, f, certtest.NewCA(t, "other").Issue(t, "x")) },
		"[elsewhere.example]": func() { install(t, f, ca.Issue(t, "x", certtest.ForName("elsewhere.example"))) },
		"clientAuth":          func() { install(t, f, ca.Issue(t, "x", serverOnly)) },
		"is valid only from":  func() { install(t, f, ca.Issue(t, "x", certtest.Valid(-2*day, -day))) },
	} {
		damage()
		expect("old", false, problem)
		install(t, f, old)
		certtest.Write(t, f.CA, ca.Cert)
		expect("old", false, "")
	}
	install(t, f, renewed)
	certtest.Write(t, f.Cert, "\uFEFF"+strings.ReplaceAll(renewed.Cert, "\n", "\r\n"))
	expect("renewed", true, "")
	if got := s.Status(); got.Subject != "CN=renewed" || got.ExpiresAt != renewed.Expiry().UnixMilli() {
		t.Errorf("%+v", got)
	}
}

// A certificate that is installed before it becomes valid is loaded when it does.
func TestReloadWaitsForValidity(t *testing.T) {
	ca := certtest.NewCA(t, "ca")
	f := nodeFiles(t, ca, ca.Issue(t, "old"))
	s := open(t, f)
	install(t, f, ca.Issue(t, "early", certtest.Valid(time.Hour, day)))
	if replaced, err := s.Reload(time.Now()); replaced || err == nil {
		t.Errorf("before it is valid: %t, %v", replaced, err)
	}
	if replaced, err := s.Reload(time.Now().Add(2 * time.Hour)); !replaced || err != nil {
		t.Errorf("once it is valid: %t, %v", replaced, err)
	}
}

// Both ends reject a peer that is not a node of the cluster.
func TestPeersAreVerified(t *testing.T) {
	ca := certtest.NewCA(t, "ca")
	node := open(t, nodeFiles(t, ca, ca.Issue(t, "node-1"))).PeerConfig()
	for problem, p := range map[string]*certtest.Pair{
		"":                  ca.Issue(t, "node-2", certtest.ForName("node-2.example")),
		"unknown authority": certtest.NewCA(t, "other").Issue(t, "x"),
		"none of the":       ca.Issue(t, "x", certtest.ForName("web.example")),
		"has expired":       ca.Issue(t, "x", certtest.Valid(-2*day, -day)),
	} {
		pair, err := tls.X509KeyPair([]byte(p.Cert), []byte(p.Key))
		if err != nil {
			t.Fatal(err)
		}
		peer := &tls.Config{InsecureSkipVerify: true,
			GetCertificate:       func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil },
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }}
		for _, ends := range [][2]*tls.Config{{node, peer}, {peer, node}} {
			_, err := connect(t, ends[0], ends[1])
			if (err == nil) != (problem == "") || err != nil && !strings.Contains(err.Error(), problem) {
				t.Errorf("node dials: %t: got %v, want %q", ends[0] == node, err, problem)
			}
		}
	}
	if _, err := connect(t, &tls.Config{RootCAs: ca.Pool()}, node); err == nil {
		t.Error("a client without a certificate was accepted")
	}
}

// Two nodes can connect after every step of the documented procedure, and then no longer trust the old CA.
func TestReplacingTheCA(t *testing.T) {
	old, next := certtest.NewCA(t, "old"), certtest.NewCA(t, "next")
	a, b := open(t, nodeFiles(t, old, old.Issue(t, "a"))), open(t, nodeFiles(t, old, old.Issue(t, "b")))
	client, server := a.PeerConfig(), b.PeerConfig()
	for i, step := range []func(Files){
		func(f Files) { certtest.Write(t, f.CA, old.Cert+next.Cert) },
		func(f Files) { install(t, f, next.Issue(t, "node")) },
		func(f Files) { certtest.Write(t, f.CA, next.Cert) },
	} {
		for _, s := range []*Source{a, b} {
			step(s.files)
			replaced, err := s.Reload(time.Now())
			if _, failed := connect(t, client, server); !replaced || err != nil || failed != nil {
				t.Fatalf("step %d: %t, %v, %v", i+1, replaced, err, failed)
			}
		}
	}
	f := nodeFiles(t, old, old.Issue(t, "left behind"))
	certtest.Write(t, f.CA, old.Cert+next.Cert)
	if _, err := connect(t, open(t, f).PeerConfig(), server); err == nil {
		t.Error("a certificate from the removed CA was accepted")
	}
}

// The expiry is that of the chain in use. Other CAs in the file do not count, and an expired certificate still opens.
func TestExpiry(t *testing.T) {
	ca, short := certtest.NewCA(t, "ca"), certtest.NewCA(t, "short", certtest.Valid(-day, day))
	for _, c := range []struct {
		own, first *certtest.Pair
		ca         string
	}{{own: ca.Issue(t, "a")}, {own: ca.Issue(t, "a", certtest.Valid(-2*day, -day))},
		{short.Issue(t, "a"), short, "CN=short"}} {
		f := nodeFiles(t, ca, c.own)
		certtest.Write(t, f.CA, short.Cert+ca.Cert)
		if c.first == nil {
			c.first = c.own
		}
		if got := open(t, f).Status(); got.ExpiresAt != c.first.Expiry().UnixMilli() || got.ExpiringCA != c.ca {
			t.Errorf("got %+v, want %v and %q", got, c.first.Expiry(), c.ca)
		}
	}
}
