package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/certs"
)

// TLS modes of a port.
const (
	tlsPermissive = "permissive" // accepts both TLS and plaintext
	TLSEnforcing  = "enforcing"
	TLSDisabled   = "disabled"
)

// ReplicationTLS configures TLS between nodes. Without a certificate, they use the identity that the cluster key gives them.
type ReplicationTLS struct {
	Mode string `yaml:"mode"` // permissive, enforcing or disabled
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
	CA   string `yaml:"ca"` // the CAs that issue the certificates of all nodes
}

// Certificates returns the files of each certificate that this node is configured to present.
func (c *Config) Certificates() (all []certs.Files) {
	if g := &c.GRPC; g.Cert != "" {
		all = append(all, certs.Files{Use: inspect.UseClients, Section: "grpc", Cert: g.Cert, Key: g.Key, CA: g.CA,
			Hosts: c.clientHosts()})
	}
	if k := &c.Console; k.Cert != "" && k.TLS != TLSDisabled && c.Is(RoleConsole) {
		all = append(all, certs.Files{Use: inspect.UseConsole, Section: "console", Cert: k.Cert, Key: k.Key})
	}
	if r := &c.Replication.TLS; r.Cert != "" && r.Mode != TLSDisabled && c.Is(RoleBroker) {
		var addrs []string
		for _, n := range c.Replication.Nodes {
			addrs = append(addrs, n.Listen)
		}
		all = append(all, certs.Files{Use: inspect.UseReplication, Section: "replication.tls", Cert: r.Cert, Key: r.Key,
			CA: r.CA, Hosts: hostsOf(addrs), Mutual: true})
	}
	return all
}

// clientHosts returns the hosts at which clients reach the cluster's brokers, name servers and gRPC ports.
func (c *Config) clientHosts() []string {
	addrs := append([]string{c.GRPC.Advertise}, c.NameServer.Addresses...)
	for _, n := range c.Replication.Nodes {
		addrs = append(slices.AppendSeq(addrs, maps.Values(n.Brokers)), n.NameServer, n.GRPC)
	}
	if !c.Replication.On() {
		own, _, _ := c.Advertised()
		addrs = append(addrs, own)
	}
	return hostsOf(addrs)
}

// hostsOf returns the distinct hosts of the valid addresses, sorted.
func hostsOf(addrs []string) (hosts []string) {
	for _, addr := range addrs {
		if host, _, _ := net.SplitHostPort(addr); host != "" {
			hosts = append(hosts, host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// checkTLS validates the TLS settings of all ports and the files that they name.
func (c *Config) checkTLS() error {
	r := &c.Replication.TLS
	err := errors.Join(
		checkTLSMode("grpc.tls", c.GRPC.TLS), checkTLSMode("remoting.tls", c.Remoting.TLS),
		checkTLSMode("console.tls", c.Console.TLS), checkTLSMode("replication.tls.mode", r.Mode),
		checkPair("grpc", c.GRPC.Cert, c.GRPC.Key), checkPair("console", c.Console.Cert, c.Console.Key),
		checkPair("replication.tls", r.Cert, r.Key))
	if err = cmp.Or(err, c.checkTLSCombinations()); err != nil {
		return err
	}
	for _, files := range c.Certificates() {
		_, failed := certs.Open(files)
		err = errors.Join(err, failed)
	}
	return err
}

func checkTLSMode(field, mode string) error {
	if mode != tlsPermissive && mode != TLSEnforcing && mode != TLSDisabled {
		return fmt.Errorf("invalid %s %q: must be permissive, enforcing or disabled", field, mode)
	}
	return nil
}

func checkPair(section, cert, key string) error {
	if (cert == "") != (key == "") {
		return fmt.Errorf("%[1]s.cert (%[2]q) and %[1]s.key (%[3]q) must be set together", section, cert, key)
	}
	return nil
}

func (c *Config) checkTLSCombinations() error {
	switch r := &c.Replication.TLS; {
	case c.GRPC.TLS == TLSDisabled && c.GRPC.Cert != "":
		return fmt.Errorf("grpc.cert is %q, but grpc.tls is disabled: enable TLS or remove the certificate", c.GRPC.Cert)
	case c.GRPC.CA != "" && c.GRPC.Cert == "":
		return fmt.Errorf("grpc.ca (%q) requires grpc.cert and grpc.key: other nodes cannot verify a generated certificate",
			c.GRPC.CA)
	case c.Console.TLS == TLSEnforcing && c.Console.Cert == "":
		return errors.New("console.tls is enforcing, which requires console.cert and console.key")
	case (r.Cert == "") != (r.CA == ""):
		return fmt.Errorf("replication.tls.cert (%q) and replication.tls.ca (%q) must be set together", r.Cert, r.CA)
	case r.Cert != "" && !c.Replication.On():
		return errors.New("replication.tls requires replication.nodes: a single node has no replication port")
	}
	return nil
}
