package nodetls

import (
	"crypto/tls"
	"errors"
	"net"
	"testing"
	"time"
)

func identityOf(t *testing.T, key, secondary string) *Identity {
	t.Helper()
	id, err := New([]byte(key), []byte(secondary))
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// handshake returns the errors of both ends.
func handshake(t *testing.T, client, server *tls.Config) (dialer, acceptor error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	accepted := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			defer c.Close()
			err = tls.Server(c, server).Handshake()
		}
		accepted <- err
	}()
	c, err := tls.Dial("tcp", l.Addr().String(), client)
	if err == nil {
		defer c.Close()
	}
	return err, <-accepted
}

// Nodes that are at most one round of a key rotation apart accept each other, and no others do.
func TestKeyRotation(t *testing.T) {
	rounds := []*Identity{identityOf(t, "old", ""), identityOf(t, "old", "new"), identityOf(t, "new", "old"), identityOf(t, "new", "")}
	for i, a := range rounds {
		for j, b := range rounds {
			there, _ := handshake(t, a.Client(nil), b.Server(nil))
			back, _ := handshake(t, b.BothWays(nil), a.BothWays(nil))
			err := errors.Join(there, back)
			if adjacent := max(i-j, j-i) <= 1; adjacent && err != nil || !adjacent && !errors.Is(err, ErrOtherKey) {
				t.Errorf("rounds %d and %d: got %v", i, j, err)
			}
		}
	}
}

func TestCertificateIsUselessWithoutTheKey(t *testing.T) {
	own, other := identityOf(t, "key", ""), identityOf(t, "other", "")
	copied := tls.Certificate{Certificate: own.server.Certificates[0].Certificate, PrivateKey: other.server.Certificates[0].PrivateKey}
	if err, _ := handshake(t, own.Client(nil), &tls.Config{Certificates: []tls.Certificate{copied}}); err == nil {
		t.Error("a copied certificate was accepted")
	}
}

func TestClockDoesNotMatter(t *testing.T) {
	id := identityOf(t, "key", "")
	c := id.Client(nil)
	c.Time = func() time.Time { return time.Unix(-1e9, 0) }
	if err, _ := handshake(t, c, id.Server(nil)); err != nil {
		t.Error(err)
	}
}

func TestLenienceIsDecidedForEachConnection(t *testing.T) {
	var lenient bool
	c, stranger := identityOf(t, "key", "").Client(func() bool { return lenient }), identityOf(t, "other", "").server
	for _, lenient = range []bool{false, true, false} {
		if err, _ := handshake(t, c, stranger); (err == nil) != lenient {
			t.Errorf("lenient %t: got %v", lenient, err)
		}
	}
}

func TestClientsGetTheirOwnCertificate(t *testing.T) {
	id, forClients := identityOf(t, "key", ""), identityOf(t, "clients", "")
	client := forClients.Client(nil)
	client.ServerName = "mq.example.com"
	if err, _ := handshake(t, client, id.Server(forClients.server)); err != nil {
		t.Error(err)
	}
	if _, err := handshake(t, client, id.Server(nil)); !errors.Is(err, ErrOnlyNodes) {
		t.Errorf("a port without TLS for clients: got %v", err)
	}
}
