// Package rocketmq reads the topics, consumer groups and settings of an Apache RocketMQ cluster, for the import
// and migrate commands.
package rocketmq

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// Cluster is a client for a RocketMQ cluster.
type Cluster struct {
	NameServers string
	Name        string // may be empty if the name servers know only one cluster
	As          wire.Identity
}

// Settings fetches the topics and consumer groups from all of the cluster's masters.
func (c *Cluster) Settings() (admin.Settings, error) {
	all := admin.NewSettings()
	masters, err := c.Masters()
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		if err == nil {
			err = all.Add(name, func(code int32, _ ...rpc.Field) ([]byte, error) { return c.Request(masters[name], code) })
		}
	}
	return all, err
}

// Masters returns the address of each broker's master, by broker name. It fails if a broker has no master.
func (c *Cluster) Masters() (map[string]string, error) {
	body, err := c.requestNameServer(wire.ClusterInfo)
	if err != nil {
		return nil, err
	}
	var info namesrv.ClusterInfo
	if err := wire.Unmarshal(body, &info); err != nil {
		return nil, fmt.Errorf("--from %s: cannot parse the response: %w", c.NameServers, err)
	}
	clusters := slices.Sorted(maps.Keys(info.Clusters))
	if len(clusters) > 1 && c.Name == "" {
		return nil, fmt.Errorf("--from %s has the clusters %s; choose one with --from-cluster", c.NameServers,
			strings.Join(clusters, ", "))
	}
	if c.Name != "" && !slices.Contains(clusters, c.Name) {
		return nil, fmt.Errorf("--from-cluster %s not found: %s has the clusters %s", c.Name, c.NameServers, strings.Join(clusters, ", "))
	}
	masters := map[string]string{}
	for name, b := range info.Brokers {
		if c.Name != "" && b.Cluster != c.Name {
			continue
		}
		masters[name] = b.Addrs["0"]
		if masters[name] == "" {
			return nil, fmt.Errorf("broker %s of --from %s has no master, so its topics and consumer groups cannot be read",
				name, c.NameServers)
		}
	}
	if len(masters) == 0 {
		return nil, fmt.Errorf("--from %s has no registered brokers", c.NameServers)
	}
	return masters, nil
}

// requestNameServer sends a request to each name server in turn, and returns the first successful response.
func (c *Cluster) requestNameServer(code int32) (body []byte, err error) {
	err = errors.New("no address given")
	for _, addr := range admin.Addresses(c.NameServers) {
		body, err = c.Request(addr, code)
		if err == nil {
			return body, nil
		}
		var r *admin.BrokerError
		if errors.As(err, &r) && r.Code == service.CodeNotSupported {
			return nil, fmt.Errorf("--from %s is not a name server (%w)", addr, err)
		}
	}
	return nil, fmt.Errorf("--from %s: %w", c.NameServers, err)
}

// Request sends a request to one of the cluster's servers.
func (c *Cluster) Request(addr string, code int32) (b []byte, err error) {
	client := rpc.Client{Addr: addr, Timeout: admin.DefaultTimeout, As: c.As}
	if hasSecrets := code == wire.ListUsers || code == wire.BrokerConfig && c.As != nil; hasSecrets {
		if client, err = ForSecrets(client); err != nil {
			return nil, err
		}
	}
	b, err = admin.DoWith(client, code, nil)
	if r, ok := errors.AsType[*admin.BrokerError](err); ok {
		return nil, &admin.BrokerError{Code: r.Code, Text: fmt.Sprintf("%s rejected the request: %s", addr, r.Text)}
	}
	return b, err
}

// ForSecrets is admin.ForSecrets for an Apache broker, whose users and settings include secrets if it has access control.
func ForSecrets(c rpc.Client) (rpc.Client, error) {
	return admin.ForSecrets(c, "start that broker with -Dtls.server.mode=permissive, which is RocketMQ's default")
}
