package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

const AdminTimeout = 20 * time.Second

// Client administers a cluster through the broker port of any node. The commands and the console's
// API both use it.
type Client struct {
	Addr string
	By   string // console user to record as the actor; empty for commands, which sign as their own user
}

// Actor returns the request field that identifies a.By as the actor.
func (a *Client) Actor() rpc.Field { return rpc.Field{Name: "by", Value: a.By} }

// Refusal is an error response from a broker.
type Refusal struct {
	Code   int
	Text   string
	Reason string // reason code defined by package service
}

func (r *Refusal) Error() string { return r.Text }

// ResponseCode returns the RocketMQ response code.
func (r *Refusal) ResponseCode() int { return r.Code }

// Addresses splits a list of addresses separated by semicolons, commas or spaces.
func Addresses(list string) []string {
	return strings.FieldsFunc(list, func(r rune) bool { return strings.ContainsRune(";, ", r) })
}

func Do(addr string, code int32, body []byte, fields ...rpc.Field) ([]byte, error) {
	return DoWith(BrokerAt(addr, AdminTimeout), code, body, fields...)
}

func DoWith(c rpc.Client, code int32, body []byte, fields ...rpc.Field) ([]byte, error) {
	defer c.Close()
	f, err := c.Do(code, fields, body)
	if err != nil {
		return nil, err
	}
	if f.Code != 0 {
		return nil, &Refusal{Code: int(f.Code), Text: strings.TrimSpace(string(f.Remark)),
			Reason: f.String(service.ReasonField)}
	}
	return slices.Clone(f.Body), nil
}

func (a *Client) Cluster() (c inspect.Cluster, err error) {
	b, err := Do(a.Addr, wire.BrokerClusterInfo, nil)
	var r *Refusal
	if errors.As(err, &r) && r.Code == service.CodeNotSupported {
		return c, fmt.Errorf("--broker %s is no broker of Contrail (%w)", a.Addr, err)
	}
	if err != nil {
		return c, fmt.Errorf("--broker %s: %w", a.Addr, err)
	}
	err = json.Unmarshal(b, &c)
	return c, err
}

// Change changes the cluster's topology.
func (a *Client) Change(c inspect.ClusterChange) error {
	b, err := json.Marshal(c)
	if err == nil {
		_, err = Do(a.Addr, wire.BrokerClusterChange, b, a.Actor())
	}
	return err
}

// AskGroup sends a request to a broker group. It tries the leader first, then the other replicas
// until one responds.
func AskGroup(g *inspect.BrokerGroup, code int32, body []byte, fields ...rpc.Field) ([]byte, error) {
	members := slices.Clone(g.Members)
	slices.SortStableFunc(members, func(a, b inspect.BrokerMember) int {
		return boolInt(b.ID == g.Leader) - boolInt(a.ID == g.Leader)
	})
	err := fmt.Errorf("no member of broker group %s has an address", g.Name)
	for _, m := range members {
		if m.Addr == "" {
			continue
		}
		var b []byte
		var r *Refusal
		b, err = Do(m.Addr, code, body, fields...)
		if err == nil || errors.As(err, &r) {
			return b, err
		}
	}
	return nil, err
}

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Groups returns the named broker groups, or all of them if names is empty.
func (a *Client) Groups(names []string) ([]inspect.BrokerGroup, error) {
	_, chosen, err := a.AllAnd(names)
	return chosen, err
}

// AllAnd returns all broker groups, and also the named ones. If names is empty, all are chosen.
func (a *Client) AllAnd(names []string) (all, chosen []inspect.BrokerGroup, err error) {
	c, err := a.Cluster()
	if err != nil || len(names) == 0 {
		return c.Groups, c.Groups, err
	}
	for _, name := range names {
		i := slices.IndexFunc(c.Groups, func(g inspect.BrokerGroup) bool { return g.Name == name })
		if i < 0 {
			return nil, nil, &Refusal{Code: service.CodeInvalidParameter,
				Text: fmt.Sprintf("broker group %.100q is not in this cluster; it has %s", name,
					strings.Join(GroupNames(c.Groups), ", "))}
		}
		chosen = append(chosen, c.Groups[i])
	}
	return c.Groups, chosen, nil
}

func GroupNames(groups []inspect.BrokerGroup) (names []string) {
	for _, g := range groups {
		names = append(names, g.Name)
	}
	return names
}

func Number(name string, n uint64) rpc.Field {
	return rpc.Field{Name: name, Value: strconv.FormatUint(n, 10)}
}

// MoveLeader makes a replica the preferred leader of its broker group and transfers leadership to it.
func (a *Client) MoveLeader(name string, member uint64) error {
	g, err := a.Groups([]string{name})
	if err != nil {
		return err
	}
	if err := a.Change(inspect.ClusterChange{Kind: inspect.Prefer, Group: name, Node: member}); err != nil {
		return err
	}
	_, err = AskGroup(&g[0], wire.BrokerGroupTransfer, nil, Number("member", member), a.Actor())
	return err
}

func (a *Client) Members(name string, add, remove uint64) error {
	g, err := a.Groups([]string{name})
	if err != nil {
		return err
	}
	_, err = AskGroup(&g[0], wire.BrokerGroupMembers, nil, Number("add", add), Number("remove", remove), a.Actor())
	return err
}

// Queues specifies a topic's queue counts in each of the given broker groups. A count of 0 is left
// unchanged.
type Queues struct {
	Read, Write int32
	Grow        bool // reject counts below the current ones
	Groups      []string
}

// Topic changes a topic's queue counts, one broker group at a time. In a broker group that lacks
// the topic, it is created with its settings from another group. Topic returns the names of the
// groups that it updated, and is safe to repeat.
func (a *Client) Topic(name string, q Queues) (done []string, err error) {
	all, chosen, err := a.AllAnd(q.Groups)
	if err != nil {
		return nil, err
	}
	has, source, err := TopicSettings(all, name)
	if err != nil {
		return nil, err
	}
	if source == "" { // do not create a topic from a misspelled name
		return nil, &Refusal{Code: service.CodeTopicNotExist, Text: fmt.Sprintf("topic %s does not exist", name)}
	}
	for i := range chosen {
		g := &chosen[i]
		t, there := has[g.Name]
		if !there && q.Grow && len(q.Groups) == 0 {
			continue // adding queues does not extend the topic to more broker groups
		}
		if !there {
			t = has[source]
			if t.Name == "" {
				t = catalog.NewTopic(name, 0)
			}
			if err := a.CopyGroups(all, source, g); err != nil {
				return done, fmt.Errorf("%s: %w", g.Name, err)
			}
		}
		if q.Grow && there && (q.Read < t.ReadQueues || q.Write < t.WriteQueues) {
			return done, &Refusal{Code: service.CodeInvalidParameter,
				Text: fmt.Sprintf("topic %s has %d read and %d write queues in %s: %d is not more", name, t.ReadQueues,
					t.WriteQueues, g.Name, q.Write)}
		}
		if err := PutTopic(g, t, q, a.Actor()); err != nil {
			return done, fmt.Errorf("%s: %w (changed before: %d of %d broker groups)", g.Name, err, len(done),
				len(chosen))
		}
		if !there {
			t.ReadQueues = cmp.Or(q.Read, t.ReadQueues)
			if err := BeginIn(all, source, g, &t); err != nil {
				return done, fmt.Errorf("%s: the consumer groups' offsets: %w", g.Name, err)
			}
		}
		done = append(done, g.Name)
	}
	return done, nil
}

// TopicSettings returns a topic's settings in each broker group that has it, and the name of one
// such group.
func TopicSettings(all []inspect.BrokerGroup, name string) (has map[string]catalog.Topic, source string, err error) {
	return settings[catalog.Topic](all, wire.TopicConfig, rpc.Field{Name: "topic", Value: name})
}

// ConsumerSettings is like TopicSettings, but for a consumer group.
func ConsumerSettings(all []inspect.BrokerGroup, name string) (has map[string]catalog.Group, source string, err error) {
	return settings[catalog.Group](all, wire.GroupConfig, rpc.Field{Name: "group", Value: name})
}

func settings[T any](all []inspect.BrokerGroup, code int32, of rpc.Field) (has map[string]T, source string, err error) {
	has = map[string]T{}
	for i := range all {
		b, err := AskGroup(&all[i], code, nil, of)
		var r *Refusal
		if errors.As(err, &r) &&
			(r.Code == service.CodeTopicNotExist || r.Code == service.CodeSubscriptionGroupMissing) {
			continue
		}
		var t T
		if err == nil {
			err = json.Unmarshal(b, &t)
		}
		if err != nil {
			return nil, "", fmt.Errorf("%s: %w", all[i].Name, err)
		}
		has[all[i].Name], source = t, all[i].Name
	}
	return has, source, nil
}

func PutTopic(g *inspect.BrokerGroup, t catalog.Topic, q Queues, more ...rpc.Field) error {
	if q.Read != 0 {
		t.ReadQueues = q.Read
	}
	if q.Write != 0 {
		t.WriteQueues = q.Write
	}
	var attributes []string
	for k, v := range t.Attributes {
		attributes = append(attributes, "+"+k+"="+v)
	}
	field := func(name string, n int32) rpc.Field { return rpc.Field{Name: name, Value: strconv.Itoa(int(n))} }
	_, err := AskGroup(g, wire.UpdateTopic, nil, append(more, rpc.Field{Name: "topic", Value: t.Name},
		rpc.Field{Name: "defaultTopic", Value: service.DefaultTopic},
		field("readQueueNums", t.ReadQueues), field("writeQueueNums", t.WriteQueues), field("perm", t.Perm),
		field("topicSysFlag", t.SysFlag),
		rpc.Field{Name: "topicFilterType", Value: t.FilterType},
		rpc.Field{Name: "order", Value: strconv.FormatBool(t.Order)},
		rpc.Field{Name: "attributes", Value: strings.Join(attributes, ",")},
		rpc.Field{Name: "_ctrlChecked", Value: "true"})...)
	return err
}

// CopyGroups copies consumer group settings from the source broker group to another one, skipping
// those that already exist there. The consumer groups must exist with the same limits before
// messages arrive.
func (a *Client) CopyGroups(all []inspect.BrokerGroup, source string, to *inspect.BrokerGroup) error {
	i := slices.IndexFunc(all, func(g inspect.BrokerGroup) bool { return g.Name == source })
	if i < 0 {
		return nil
	}
	from, err := groupConfigs(&all[i])
	if err != nil {
		return err
	}
	there, err := groupConfigs(to)
	if err != nil {
		return err
	}
	for name, config := range from {
		if _, ok := there[name]; ok {
			continue
		}
		if err := PutGroup(to, &config); err != nil {
			return err
		}
	}
	return nil
}

func groupConfigs(g *inspect.BrokerGroup) (map[string]catalog.Group, error) {
	b, err := AskGroup(g, wire.AllGroupConfig, nil)
	if err != nil {
		return nil, err
	}
	return DecodeGroups(b)
}

// DecodeGroups decodes a SubscriptionGroupWrapper. Missing fields take RocketMQ's defaults.
func DecodeGroups(body []byte) (map[string]catalog.Group, error) {
	var all struct {
		Table map[string]json.RawMessage `json:"subscriptionGroupTable"`
	}
	if err := wire.Unmarshal(body, &all); err != nil {
		return nil, err
	}
	out := make(map[string]catalog.Group, len(all.Table))
	for name, b := range all.Table {
		g := catalog.NewGroup(name)
		if err := wire.Unmarshal(b, &g); err != nil {
			return nil, fmt.Errorf("consumer group %s: %w", name, err)
		}
		out[name] = g
	}
	return out, nil
}
