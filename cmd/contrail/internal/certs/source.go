package certs

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// A Source supplies the current certificate for one use.
type Source struct {
	files     Files
	current   atomic.Pointer[bundle]
	reloading sync.Mutex // serializes Reload
}

// bundle is an immutable state of a Source.
type bundle struct {
	from   contents
	pair   *tls.Certificate
	roots  *x509.CertPool // nil without Files.CA
	status inspect.Certificate
}

// Open loads the files. It accepts an expired certificate, so that the node can start and raise an alert about it.
func Open(f Files) (*Source, error) {
	c, err := f.read()
	if err != nil {
		return nil, err
	}
	b, err := f.parse(c, time.Now())
	if err != nil {
		return nil, err
	}
	s := &Source{files: f}
	s.current.Store(b)
	return s, nil
}

// parse validates the contents of the files. With a CA, the certificate must pass the check that other nodes apply to
// it, apart from its own validity period.
func (f *Files) parse(c contents, now time.Time) (*bundle, error) {
	pair, err := tls.X509KeyPair([]byte(c.cert), []byte(c.key))
	if err != nil {
		return nil, fmt.Errorf("%[1]s.cert, %[1]s.key: %[2]s and %[3]s: %[4]w", f.Section, f.Cert, f.Key, err)
	}
	if pair.Leaf, err = x509.ParseCertificate(pair.Certificate[0]); err != nil {
		return nil, fmt.Errorf("%s.cert: %s: %w", f.Section, f.Cert, err)
	}
	b, chain := &bundle{from: c, pair: &pair}, []*x509.Certificate{pair.Leaf}
	for _, der := range pair.Certificate[1:] {
		if issuer, err := x509.ParseCertificate(der); err == nil { // clients may accept one that Go cannot parse
			chain = append(chain, issuer)
		}
	}
	if f.CA != "" {
		if b.roots, err = parseCAs(f.CA, []byte(c.ca)); err != nil {
			return nil, fmt.Errorf("%s.ca: %w", f.Section, err)
		}
		if chain, err = f.verify(chain, b.roots, nearestValidTime(pair.Leaf, now)); err != nil {
			return nil, fmt.Errorf("%[1]s.cert: nodes that trust %[1]s.ca (%[2]s) would reject %[3]s: %[4]w", f.Section,
				f.CA, f.Cert, err)
		}
	}
	b.status = describe(f.Use, chain, now)
	b.status.File = f.Cert
	return b, nil
}

// nearestValidTime returns the time closest to now at which c is valid.
func nearestValidTime(c *x509.Certificate, now time.Time) time.Time {
	switch {
	case now.Before(c.NotBefore):
		return c.NotBefore
	case now.After(c.NotAfter):
		return c.NotAfter
	}
	return now
}

func describe(use string, chain []*x509.Certificate, now time.Time) inspect.Certificate {
	leaf, first := chain[0], firstToExpire(chain)
	c := inspect.Certificate{Use: use, Subject: leaf.Subject.String(), Issuer: leaf.Issuer.String(),
		Hosts: hostsOf(leaf), ValidFrom: first.NotBefore.UnixMilli(), ExpiresAt: first.NotAfter.UnixMilli(),
		LoadedAt: now.UnixMilli()}
	if first != leaf {
		c.ExpiringCA = first.Subject.String()
	}
	return c
}

// Reload reads the files again, and reports whether it replaced the certificate or the CAs. After an error the previous
// ones stay in use, and Status includes the error until a later Reload succeeds.
func (s *Source) Reload(now time.Time) (replaced bool, err error) {
	if s.files.Cert == "" || s.files.hasPipe() {
		return false, nil
	}
	s.reloading.Lock()
	defer s.reloading.Unlock()
	kept := *s.current.Load()
	next, err := s.files.successor(&kept, now)
	if next != nil {
		s.current.Store(next)
		return true, nil
	}
	kept.status.ReloadError = ""
	if err != nil {
		kept.status.ReloadError = err.Error()
	}
	s.current.Store(&kept)
	return false, err
}

// successor returns the bundle that replaces old, or nil if the files are unchanged or invalid.
func (f *Files) successor(old *bundle, now time.Time) (*bundle, error) {
	c, err := f.read()
	if err != nil || c == old.from {
		return nil, err
	}
	b, err := f.parse(c, now)
	if err != nil {
		return nil, err
	}
	if leaf := b.pair.Leaf; !nearestValidTime(leaf, now).Equal(now) {
		return nil, fmt.Errorf("%s.cert: %s is valid only from %s to %s", f.Section, f.Cert,
			leaf.NotBefore.Format(time.RFC3339), leaf.NotAfter.Format(time.RFC3339))
	}
	return b, nil
}

// Status describes the certificate in use.
func (s *Source) Status() inspect.Certificate { return s.current.Load().status }

// ServerConfig returns a configuration that presents the current certificate and offers the given ALPN protocols.
func (s *Source) ServerConfig(protocols ...string) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: protocols,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return s.current.Load().pair, nil }}
}
