// Package rocketmq reads the topics, consumer groups and settings of an Apache RocketMQ cluster, for the import
// command.
package rocketmq

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// Cluster is a client for a RocketMQ cluster.
type Cluster struct {
	NameServers string
	Name        string // may be empty if the name servers know only one cluster
	As          wire.Identity
}

// Settings holds the topics and consumer groups of several brokers, by name. Topics and groups that the brokers create
// for their own use are left out.
type Settings struct {
	Topics map[string]*Merged[catalog.Topic]
	Groups map[string]*Merged[catalog.Group]
	System map[string]bool // names of the brokers' system topics
	Static map[string]bool // names of static topics, whose queues RocketMQ numbers across all brokers
}

// Merged is one topic or consumer group, combined from all brokers that have it.
type Merged[T any] struct {
	Value   T        // if brokers differ, the topic with the most write queues or the first broker's group
	Brokers []string // names of the brokers that have it
	Differs bool
}

// NewSettings returns empty Settings.
func NewSettings() Settings {
	return Settings{map[string]*Merged[catalog.Topic]{}, map[string]*Merged[catalog.Group]{}, map[string]bool{},
		map[string]bool{}}
}

// Add fetches a broker's topics and consumer groups with request, and merges them into s.
func (s *Settings) Add(broker string, request func(code int32) ([]byte, error)) error {
	var topics struct {
		Table  map[string]catalog.Topic `json:"topicConfigTable"`
		Static map[string]struct{}      `json:"topicQueueMappingDetailMap"`
	}
	var system struct {
		Names []string `json:"topicList"`
	}
	groups := map[string]catalog.Group{}
	for _, part := range []struct {
		code int32
		read func([]byte) error
	}{
		{wire.AllTopicConfig, func(b []byte) error { return wire.Unmarshal(b, &topics) }},
		{wire.SystemTopicsBroker, func(b []byte) error { return wire.Unmarshal(b, &system) }},
		{wire.AllGroupConfig, func(b []byte) (err error) { groups, err = admin.DecodeGroups(b); return err }},
	} {
		b, err := request(part.code)
		if err == nil {
			err = part.read(b)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", broker, err)
		}
	}
	for _, name := range append(system.Names, broker) { // each broker has a system topic named after itself
		s.System[name] = true
	}
	for name := range topics.Static {
		s.Static[name] = true
	}
	for name, t := range topics.Table {
		if _, owned := message.OwnerOf(name); !owned && !s.System[name] {
			merge(s.Topics, name, broker, t, func(current catalog.Topic) bool { return t.WriteQueues > current.WriteQueues })
		}
	}
	for name, g := range groups {
		if !service.IsSystemGroup(name) {
			merge(s.Groups, name, broker, g, func(catalog.Group) bool { return false })
		}
	}
	return nil
}

func merge[T any](all map[string]*Merged[T], name, broker string, value T, prefer func(current T) bool) {
	c := all[name]
	if c == nil {
		c = &Merged[T]{Value: value}
		all[name] = c
	}
	c.Brokers, c.Differs = append(c.Brokers, broker), c.Differs || !equalJSON(c.Value, value)
	if prefer(c.Value) {
		c.Value = value
	}
}

// equalJSON reports whether a and b have the same JSON encoding. Unlike a deep comparison, this can treat an empty map
// like the missing one that older brokers return.
func equalJSON(a, b any) bool {
	x, err := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err == nil && err2 == nil && bytes.Equal(x, y)
}

// Settings fetches the topics and consumer groups from all of the cluster's masters.
func (c *Cluster) Settings() (Settings, error) {
	all := NewSettings()
	masters, err := c.Masters()
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		if err == nil {
			err = all.Add(name, func(code int32) ([]byte, error) { return c.Request(masters[name], code) })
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
func (c *Cluster) Request(addr string, code int32) ([]byte, error) {
	b, err := admin.DoWith(rpc.Client{Addr: addr, Timeout: admin.DefaultTimeout, As: c.As}, code, nil)
	var r *admin.BrokerError
	if errors.As(err, &r) {
		return nil, &admin.BrokerError{Code: r.Code, Text: fmt.Sprintf("%s rejected the request: %s", addr, r.Text)}
	}
	return b, err
}
