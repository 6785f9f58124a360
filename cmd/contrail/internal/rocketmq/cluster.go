// Package rocketmq reads what a RocketMQ cluster has: its topics, consumer groups and settings, as its brokers tell
// them.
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

// Cluster is one that is asked.
type Cluster struct {
	NameServers string
	Name        string // "": the only one that the name servers know
	As          wire.Identity
}

// Settings are what several brokers have that belongs to users, by name.
type Settings struct {
	Topics map[string]*Across[catalog.Topic]
	Groups map[string]*Across[catalog.Group]
	Own    map[string]bool // topics of the brokers themselves
	Static map[string]bool // topics whose queues RocketMQ numbers over all brokers
}

// Across is one topic or consumer group in several brokers.
type Across[T any] struct {
	Is     T        // where brokers differ: of the one with the most queues, or else of the first
	In     []string // brokers
	Differ bool
}

// NewSettings are those of no broker.
func NewSettings() Settings {
	return Settings{map[string]*Across[catalog.Topic]{}, map[string]*Across[catalog.Group]{}, map[string]bool{},
		map[string]bool{}}
}

// Add takes what a broker answers.
func (s *Settings) Add(broker string, ask func(code int32) ([]byte, error)) error {
	var topics struct {
		Table  map[string]catalog.Topic `json:"topicConfigTable"`
		Static map[string]struct{}      `json:"topicQueueMappingDetailMap"`
	}
	var own struct {
		Names []string `json:"topicList"`
	}
	groups := map[string]catalog.Group{}
	for _, part := range []struct {
		code int32
		read func([]byte) error
	}{
		{wire.AllTopicConfig, func(b []byte) error { return wire.Unmarshal(b, &topics) }},
		{wire.SystemTopicsBroker, func(b []byte) error { return wire.Unmarshal(b, &own) }},
		{wire.AllGroupConfig, func(b []byte) (err error) { groups, err = admin.DecodeGroups(b); return err }},
	} {
		b, err := ask(part.code)
		if err == nil {
			err = part.read(b)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", broker, err)
		}
	}
	for _, name := range append(own.Names, broker) { // each broker has a topic of its name
		s.Own[name] = true
	}
	for name := range topics.Static {
		s.Static[name] = true
	}
	for name, t := range topics.Table {
		if _, owned := message.OwnerOf(name); !owned && !s.Own[name] {
			join(s.Topics, name, broker, t, func(had catalog.Topic) bool { return t.WriteQueues > had.WriteQueues })
		}
	}
	for name, g := range groups {
		if !service.IsSystemGroup(name) {
			join(s.Groups, name, broker, g, func(catalog.Group) bool { return false })
		}
	}
	return nil
}

func join[T any](all map[string]*Across[T], name, broker string, is T, instead func(had T) bool) {
	c := all[name]
	if c == nil {
		c = &Across[T]{Is: is}
		all[name] = c
	}
	c.In, c.Differ = append(c.In, broker), c.Differ || !alike(c.Is, is)
	if instead(c.Is) {
		c.Is = is
	}
}

// alike: an empty map is as good as none, which older brokers tell.
func alike(a, b any) bool {
	x, err := json.Marshal(a)
	y, err2 := json.Marshal(b)
	return err == nil && err2 == nil && bytes.Equal(x, y)
}

// Settings asks the cluster's masters.
func (c *Cluster) Settings() (Settings, error) {
	all := NewSettings()
	masters, err := c.Masters()
	for _, name := range slices.Sorted(maps.Keys(masters)) {
		if err == nil {
			err = all.Add(name, func(code int32) ([]byte, error) { return c.Ask(masters[name], code) })
		}
	}
	return all, err
}

// Masters are the addresses of the cluster's brokers that take messages.
func (c *Cluster) Masters() (map[string]string, error) {
	body, err := c.askAny(wire.ClusterInfo)
	if err != nil {
		return nil, err
	}
	var info namesrv.ClusterInfo
	if err := wire.Unmarshal(body, &info); err != nil {
		return nil, fmt.Errorf("--from %s: the answer is not understood: %w", c.NameServers, err)
	}
	clusters := slices.Sorted(maps.Keys(info.Clusters))
	if len(clusters) > 1 && c.Name == "" {
		return nil, fmt.Errorf("--from %s has the clusters %s: name one by --from-cluster", c.NameServers,
			strings.Join(clusters, ", "))
	}
	if c.Name != "" && !slices.Contains(clusters, c.Name) {
		return nil, fmt.Errorf("--from-cluster %s: %s has %s", c.Name, c.NameServers, strings.Join(clusters, ", "))
	}
	masters := map[string]string{}
	for name, b := range info.Brokers {
		if c.Name != "" && b.Cluster != c.Name {
			continue
		}
		masters[name] = b.Addrs["0"]
		if masters[name] == "" {
			return nil, fmt.Errorf("broker %s of --from %s has no master now, and what only it has would be missing",
				name, c.NameServers)
		}
	}
	if len(masters) == 0 {
		return nil, fmt.Errorf("--from %s knows no broker", c.NameServers)
	}
	return masters, nil
}

// askAny asks the first name server that answers.
func (c *Cluster) askAny(code int32) (body []byte, err error) {
	err = errors.New("it names no server")
	for _, addr := range admin.Addresses(c.NameServers) {
		body, err = c.Ask(addr, code)
		if err == nil {
			return body, nil
		}
		var r *admin.Refusal
		if errors.As(err, &r) && r.Code == service.CodeNotSupported {
			return nil, fmt.Errorf("--from %s is not a name server (%w)", addr, err)
		}
	}
	return nil, fmt.Errorf("--from %s: %w", c.NameServers, err)
}

// Ask sends a request to one of the cluster's servers.
func (c *Cluster) Ask(addr string, code int32) ([]byte, error) {
	b, err := admin.DoWith(rpc.Client{Addr: addr, Timeout: admin.AdminTimeout, As: c.As}, code, nil)
	var r *admin.Refusal
	if errors.As(err, &r) {
		return nil, &admin.Refusal{Code: r.Code, Text: fmt.Sprintf("%s refuses: %s", addr, r.Text)}
	}
	return b, err
}
