// Package certtest issues certificates for tests.
package certtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Pair is a certificate with its key.
type Pair struct {
	Cert, Key string // PEM
	parsed    *x509.Certificate
	key       *ecdsa.PrivateKey
}

// An Option changes a certificate before it is signed.
type Option func(*x509.Certificate)

// Valid sets the validity period, relative to now.
func Valid(from, to time.Duration) Option {
	return func(c *x509.Certificate) { c.NotBefore, c.NotAfter = time.Now().Add(from), time.Now().Add(to) }
}

// ForName makes the certificate valid for a host name instead of 127.0.0.1.
func ForName(name string) Option {
	return func(c *x509.Certificate) { c.IPAddresses, c.DNSNames = nil, []string{name} }
}

// NewCA returns a root CA that is valid for a year.
func NewCA(t testing.TB, name string, options ...Option) *Pair {
	c := &x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	Valid(-365*24*time.Hour, 365*24*time.Hour)(c)
	return sign(t, nil, name, c, options)
}

// Issue returns a client and server certificate for 127.0.0.1 that is valid for 90 days.
func (ca *Pair) Issue(t testing.TB, name string, options ...Option) *Pair {
	c := &x509.Certificate{KeyUsage: x509.KeyUsageDigitalSignature, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	Valid(-time.Hour, 90*24*time.Hour)(c)
	return sign(t, ca, name, c, options)
}

func sign(t testing.TB, ca *Pair, name string, c *x509.Certificate, options []Option) *Pair {
	t.Helper()
	c.Subject = pkix.Name{CommonName: name}
	for _, o := range options {
		o(c)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	if ca == nil {
		ca = &Pair{parsed: c, key: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, ca.parsed, &key.PublicKey, ca.key)
	must(t, err)
	parsed, err := x509.ParseCertificate(der)
	must(t, err)
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	must(t, err)
	return &Pair{Cert: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		Key: string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})), parsed: parsed, key: key}
}

// Expiry returns the end of the certificate's validity period.
func (p *Pair) Expiry() time.Time { return p.parsed.NotAfter }

// Pool returns a pool that trusts only this certificate.
func (p *Pair) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(p.parsed)
	return pool
}

// Files writes the certificate and the key to new files and returns their paths.
func (p *Pair) Files(t testing.TB) (cert, key string) {
	dir := t.TempDir()
	cert, key = filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key")
	Write(t, cert, p.Cert)
	Write(t, key, p.Key)
	return cert, key
}

// Write replaces the contents of a file.
func Write(t testing.TB, path, data string) {
	t.Helper()
	must(t, os.WriteFile(path, []byte(data), 0o600))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
