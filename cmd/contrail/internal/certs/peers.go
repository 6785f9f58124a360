package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"
)

// PeerConfig returns a configuration for connections between nodes, or nil if the Source has no CA. It accepts a peer
// whose certificate comes from a current CA and is valid for one of Files.Hosts. If Files.Mutual is set, it serves both
// ends of a connection, and each end verifies the other.
//
// The check establishes that the peer belongs to the cluster, not which node it is. All nodes hold the cluster key and
// are equally trusted, an accepting node has no dialed name to compare, and a node dials itself by an IP address that
// its certificate need not list.
func (s *Source) PeerConfig() *tls.Config {
	if s.files.CA == "" {
		return nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.files.Mutual {
		c = s.ServerConfig()
		c.ClientAuth, c.SessionTicketsDisabled = tls.RequireAnyClientCert, true
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return s.current.Load().pair, nil
		}
	}
	// VerifyConnection replaces the built-in verification, whose CAs cannot change while the configuration is in use.
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		if _, err := s.files.verify(state.PeerCertificates, s.current.Load().roots, time.Now()); err != nil {
			return fmt.Errorf("the peer's certificate failed verification (%s.ca): %w", s.files.Section, err)
		}
		return nil
	}
	return c
}

// verify checks that presented, a certificate followed by its intermediate CAs, belongs to a node of the cluster. It
// returns the chain to a trusted CA that stays valid longest.
func (f *Files) verify(presented []*x509.Certificate, roots *x509.CertPool, now time.Time) ([]*x509.Certificate, error) {
	if len(presented) == 0 {
		return nil, errors.New("no certificate was presented")
	}
	leaf := presented[0]
	o := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	for _, c := range presented[1:] {
		o.Intermediates.AddCert(c)
	}
	chains, err := leaf.Verify(o)
	if err != nil {
		return nil, err
	}
	if f.Mutual {
		o.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
		if chains, err = leaf.Verify(o); err != nil {
			return nil, fmt.Errorf("mutual TLS needs the extended key usages serverAuth and clientAuth: %w", err)
		}
	}
	if !slices.ContainsFunc(f.Hosts, func(host string) bool { return leaf.VerifyHostname(host) == nil }) {
		return nil, fmt.Errorf("its subject alternative names %v include none of the cluster's hosts %v", hostsOf(leaf),
			f.Hosts)
	}
	return slices.MaxFunc(chains, func(a, b []*x509.Certificate) int {
		return firstToExpire(a).NotAfter.Compare(firstToExpire(b).NotAfter)
	}), nil
}

func firstToExpire(chain []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(chain, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// hostsOf returns the names and IP addresses for which c is valid.
func hostsOf(c *x509.Certificate) []string {
	hosts := append([]string{}, c.DNSNames...)
	for _, ip := range c.IPAddresses {
		hosts = append(hosts, ip.String())
	}
	return hosts
}
