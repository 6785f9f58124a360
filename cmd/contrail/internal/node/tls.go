package node

import (
	"crypto/tls"

	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// startTLS loads the certificate for the client ports, and sets the identity that this node uses
// for requests to other nodes.
func (n *node) startTLS() (err error) {
	n.cert, err = n.keyPair()
	if err != nil {
		return err
	}
	n.tls = n.certificate(n.conf.Remoting.TLS)
	admin.CurrentIdentity.Store(&admin.Identity{As: n.guard.Identity(), TLS: n.peerTLS()})
	return nil
}

// peerTLS returns the TLS configuration for dialing other nodes' broker ports. It is nil unless TLS
// is enforced.
func (n *node) peerTLS() *tls.Config {
	if n.conf.Remoting.TLS != config.TLSEnforcing {
		return nil
	}
	return admin.InsecureTLSConfig()
}
