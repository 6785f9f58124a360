package node

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/view"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// certificateInterval is how often the certificate files are read. Unlike change notifications, polling works on every
// file system and with the symbolic links through which Kubernetes updates a Secret. Tests change the interval.
var certificateInterval = 5 * time.Second

// loadCertificates loads the configured certificates. If the client ports have none, it generates one: most RocketMQ 5
// clients use TLS by default but do not verify the certificate.
func (n *node) loadCertificates() (err error) {
	n.certs = map[string]*certs.Source{}
	for _, files := range n.conf.Certificates() {
		s, err := certs.Open(files)
		if err != nil {
			return err
		}
		n.certs[files.Use] = s
		n.logCertificate("certificate loaded", s.Status())
	}
	offersTLS := n.conf.Remoting.TLS != config.TLSDisabled || n.conf.GRPC.TLS != config.TLSDisabled ||
		cmp.Or(n.conf.External.TLS, config.TLSDisabled) != config.TLSDisabled
	if offersTLS && n.certs[inspect.UseClients] == nil {
		_, advertise := n.conf.GRPCAddresses()
		host, _, _ := net.SplitHostPort(advertise)
		n.certs[inspect.UseClients], err = certs.Generate(inspect.UseClients, host)
	}
	return err
}

func (n *node) logCertificate(event string, c inspect.Certificate) {
	expires := time.UnixMilli(c.ExpiresAt).UTC()
	log := n.log.With("use", c.Use, "file", c.File, "subject", c.Subject, "expires", expires)
	log.Info(event)
	if time.Now().After(expires) {
		log.Error("the certificate has expired, so peers that verify it cannot connect")
	}
}

// certificates describes the certificates that this node presents, sorted by use.
func (n *node) certificates() (all []inspect.Certificate) {
	for _, use := range slices.Sorted(maps.Keys(n.certs)) {
		all = append(all, n.certs[use].Status())
	}
	return all
}

// brokerWithCertificates adds the certificates to the console's view of the node. They belong to the process, not to a
// broker group.
type brokerWithCertificates struct {
	*view.Fresh
	n *node
}

// InspectNode implements server.Broker.
func (b brokerWithCertificates) InspectNode() inspect.Node {
	in := b.Fresh.InspectNode()
	in.Certificates = b.n.certificates()
	return in
}

// watchCertificates reloads the certificates periodically and on SIGHUP, until the node stops.
func (n *node) watchCertificates() {
	ctx, cancel := context.WithCancel(context.Background())
	tick := time.NewTicker(certificateInterval)
	go func() {
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				n.reloadCertificates(false)
			case <-n.hangups:
				n.log.Info("SIGHUP received: reloading certificates; changes to the configuration file need a restart")
				n.reloadCertificates(true)
			case <-ctx.Done():
				return
			}
		}
	}()
	n.stops.AddFunc(cancel) // a read from a hung mount must not delay shutdown
}

// reloadCertificates reads all certificate files. It logs only changes, unless an operator requested the reload.
func (n *node) reloadCertificates(requested bool) {
	for _, s := range n.certs {
		before := s.Status()
		switch replaced, err := s.Reload(time.Now()); {
		case replaced:
			n.logCertificate("certificate reloaded", s.Status())
		case err != nil:
			if requested || err.Error() != before.ReloadError {
				n.log.Error("cannot reload the certificate; the previous one stays in use", "use", before.Use, "err", err)
			}
		case requested && !before.Generated, before.ReloadError != "":
			n.logCertificate("certificate unchanged", before)
		}
	}
}
