// Package nodetls derives from the cluster key the TLS identity with which nodes encrypt their traffic (ADR 46).
//
// All nodes of a cluster have the same Ed25519 key. A dialer accepts a server that proves this key in the handshake, so
// a certificate's names and dates do not matter, and a wrong clock cannot separate the nodes. A dialer presents no
// certificate, because each protocol has its own authentication.
//
// A port that also serves clients recognizes a node by the server name that it asks for. The package starts no
// goroutines, and an Identity is safe for concurrent use.
package nodetls

import (
	"crypto/ed25519"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"slices"
	"time"
)

// serverName cannot be the name of a real host (RFC 6761).
const serverName = "node.contrail.invalid"

// iterations makes the derivation slow, because anyone who connects sees the public key and could use it to test guesses
// of a weak cluster key.
const iterations = 20_000

// ErrOtherKey reports that a server has not proved a key that this node accepts.
var ErrOtherKey = errors.New("peer has a different cluster key (replication.key), or runs a release before 0.8.0")

// An Identity holds a node's certificate and the public keys that it accepts from others.
type Identity struct {
	server   *tls.Config
	accepted []ed25519.PublicKey
}

// New returns the identity that proves key, and accepts both key and secondaryKey. The latter may be empty.
func New(key, secondaryKey []byte) (*Identity, error) {
	private, err := derive(key)
	if err != nil {
		return nil, err
	}
	public := private.Public().(ed25519.PublicKey)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: serverName},
		NotBefore: time.Unix(0, 0), NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)} // no expiry, by RFC 5280
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		return nil, err
	}
	id := &Identity{accepted: []ed25519.PublicKey{public}, server: &tls.Config{MinVersion: tls.VersionTLS13,
		Certificates:           []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}},
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true}}
	if len(secondaryKey) > 0 {
		if private, err = derive(secondaryKey); err != nil {
			return nil, err
		}
		id.accepted = append(id.accepted, private.Public().(ed25519.PublicKey))
	}
	return id, nil
}

func derive(key []byte) (ed25519.PrivateKey, error) {
	seed, err := pbkdf2.Key(sha256.New, string(key), []byte("contrail node identity"), iterations, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	return ed25519.NewKeyFromSeed(seed), nil
}

// Client returns a configuration for dialing a node. If a server does not prove the cluster key, the handshake fails with
// ErrOtherKey, unless lenient is not nil and returns true.
func (id *Identity) Client(lenient func() bool) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, ServerName: serverName,
		DynamicRecordSizingDisabled: true, // small records only help browsers
		InsecureSkipVerify:          true, //nolint:gosec // VerifyConnection replaces the check against CAs
		VerifyConnection: func(state tls.ConnectionState) error {
			if id.provedBy(state) || lenient != nil && lenient() {
				return nil
			}
			return ErrOtherKey
		}}
}

func (id *Identity) provedBy(state tls.ConnectionState) bool {
	presented := state.PeerCertificates[0].PublicKey // a client always gets a certificate
	return slices.ContainsFunc(id.accepted, func(k ed25519.PublicKey) bool { return k.Equal(presented) })
}

// ErrOnlyNodes reports that something other than a node has started a handshake on a port without TLS for clients.
var ErrOnlyNodes = errors.New("the peer started a TLS handshake, but TLS for clients is disabled on this port")

// Server returns a configuration that presents this identity to nodes, with the given ALPN protocols. Everyone else gets
// others, or is rejected if that is nil. A nil Identity returns others.
func (id *Identity) Server(others *tls.Config, protocols ...string) *tls.Config {
	if id == nil {
		return others
	}
	own := id.server.Clone()
	own.NextProtos = protocols
	return &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		switch {
		case hello.ServerName == serverName:
			return own, nil
		case others == nil:
			return nil, ErrOnlyNodes
		}
		return others, nil
	}}
}

// BothWays returns a configuration with which a node both dials and accepts on a port that serves only nodes.
//
// configured, if not nil, holds a user's certificate and verifies the peer in VerifyConnection. It is then used with
// peers that have such a certificate too, so that a running cluster can adopt certificates one node at a time.
func (id *Identity) BothWays(configured *tls.Config) *tls.Config {
	if configured == nil {
		c := id.Client(nil)
		c.GetConfigForClient = id.Server(id.server).GetConfigForClient
		return c
	}
	configured = configured.Clone()
	configured.MinVersion = tls.VersionTLS13
	c := configured.Clone()
	c.GetConfigForClient = id.Server(configured).GetConfigForClient
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if id.provedBy(state) {
			return nil
		}
		return configured.VerifyConnection(state)
	}
	return c
}
