package config

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/contrailmq/contrail/broker/base/hostport"
)

// grpcConfig is the port of RocketMQ's 5.x clients; with several nodes replication.nodes[].grpc says where, listen is
// not used, and advertise is what stands in front of all of them, if anything does.
type grpcConfig struct {
	Listen    string `yaml:"listen"`    // empty: no such port
	Advertise string `yaml:"advertise"` // host:port that clients are told to dial; empty: found by itself
	// PEM files; without them a certificate that nobody vouches for is made at the start
	Cert       string `yaml:"cert"`
	Key        string `yaml:"key"`
	TLS        string `yaml:"tls"`        // permissive, enforcing, disabled (RocketMQ's tls.server.mode)
	Reflection bool   `yaml:"reflection"` // tells tools which calls there are

	// What consumers may ask for: for how long a message is theirs, how long a receive waits, how many it gets.
	InvisibleMin Duration `yaml:"invisibleMin"`
	InvisibleMax Duration `yaml:"invisibleMax"`
	PollMax      Duration `yaml:"pollMax"`
	ReceiveMax   int32    `yaml:"receiveMax"`
}

// Bounds of what consumers may ask for.
const (
	invisibleMost = 365 * 24 * time.Hour
	pollMost      = 2 * time.Minute
	receiveMost   = 32
)

func (c *grpcConfig) checkConsuming() error {
	least, most, poll := time.Duration(c.InvisibleMin), time.Duration(c.InvisibleMax), time.Duration(c.PollMax)
	switch {
	case least < 0 || least > most:
		return fmt.Errorf("grpc.invisibleMin: %v; from 0s to invisibleMax (%v) are possible", least, most)
	case most < time.Second || most > invisibleMost:
		return fmt.Errorf("grpc.invisibleMax: %v; from 1s to 365d are possible", most)
	case poll < time.Second || poll > pollMost:
		return fmt.Errorf("grpc.pollMax: %v; from 1s to %v are possible", poll, pollMost)
	case c.ReceiveMax < 1 || c.ReceiveMax > receiveMost:
		return fmt.Errorf("grpc.receiveMax: %d; from 1 to %d are possible", c.ReceiveMax, receiveMost)
	}
	return nil
}

const (
	tlsPermissive = "permissive" // with TLS or without, as the client begins
	TLSEnforcing  = "enforcing"
	TLSDisabled   = "disabled"
)

func checkTLS(field, mode string) error {
	if mode != tlsPermissive && mode != TLSEnforcing && mode != TLSDisabled {
		return fmt.Errorf("%s: %q; permissive, enforcing and disabled are possible", field, mode)
	}
	return nil
}

func (c *grpcConfig) check() error {
	if (c.Cert == "") != (c.Key == "") {
		return fmt.Errorf("grpc: cert %q, key %q; both or none are possible", c.Cert, c.Key)
	}
	if err := errors.Join(checkTLS("grpc.tls", c.TLS), c.checkConsuming()); err != nil {
		return err
	}
	if c.TLS == TLSDisabled && c.Cert != "" {
		return fmt.Errorf("grpc: tls is disabled, and cert is %q; possible are permissive and enforcing, or no cert",
			c.Cert)
	}
	if c.Cert != "" {
		if _, err := tls.LoadX509KeyPair(c.Cert, c.Key); err != nil {
			return fmt.Errorf("grpc.cert, grpc.key: %w", err)
		}
	}
	for field, addr := range map[string]string{"listen": c.Listen, "advertise": c.Advertise} {
		if addr == "" {
			continue
		}
		if _, _, err := net.SplitHostPort(addr); err != nil {
			return fmt.Errorf("grpc.%s: %q is not host:port", field, addr)
		}
	}
	return nil
}

// GRPCAt is where the port is opened, and what clients dial; "": nowhere.
func (c *Config) GRPCAt() (listen, advertise string) {
	if c.Replication.On() {
		own := c.Replication.Node(c.Replication.ID).GRPC
		return hostport.Listen(own), own
	}
	listen, advertise = c.GRPC.Listen, c.GRPC.Advertise
	if advertise == "" && listen != "" {
		host, port, _ := net.SplitHostPort(listen)
		if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
			host = OwnIP().String()
		}
		advertise = net.JoinHostPort(host, port)
	}
	return listen, advertise
}
