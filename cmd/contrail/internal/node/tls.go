package node

import (
	"crypto/tls"

	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startTLS gets the certificate of all ports for clients, and says how this node asks others.
func (n *node) startTLS() (err error) {
	n.pair, err = n.keyPair()
	if err != nil {
		return err
	}
	n.tls = n.certificate(n.conf.Remoting.TLS)
	admin.Asking.Store(&admin.Identity{As: n.guard.Identity(), TLS: n.toPeers()})
	return nil
}

// toPeers is how this node dials other nodes' ports: with TLS only where they take nothing else.
func (n *node) toPeers() *tls.Config {
	if n.conf.Remoting.TLS != config.TLSEnforcing {
		return nil
	}
	return admin.AnyCertificate()
}
