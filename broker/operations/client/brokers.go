package client

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/catalog"
)

// requestTimeout is the time limit for one request to a broker.
const requestTimeout = 10 * time.Second

// Cluster specifies how to find a topic's brokers.
type Cluster struct {
	Broker     string // address of any node's broker port
	NameServer string // semicolon-separated addresses; if empty, Broker is used

	// Lookup returns the broker groups, and the topic's settings in each of them if it knows those. If it is nil, Broker is asked.
	Lookup func(topic string) ([]inspect.BrokerGroup, map[string]catalog.Topic, error)
}

// brokerGroup is a connection to one broker group, together with its numbers of readable and writable queues for a
// topic.
type brokerGroup struct {
	group       string
	read, write int32
	addrs       []string // replica addresses, leader first
	client      rpc.Client
	failed      error // connection error, if the group was unreachable
}

// brokerGroups returns the broker groups that have the topic, sorted by name.
func (c Cluster) brokerGroups(topic string) (all []*brokerGroup, err error) {
	if err := service.CheckTopicName(topic); err != nil {
		return nil, err
	}
	if c.NameServer != "" {
		all, err = c.fromNameServer(topic)
	} else {
		all, err = c.fromBroker(topic)
	}
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, &admin.BrokerError{Code: service.CodeTopicNotExist,
			Text: fmt.Sprintf("topic %s does not exist; create it with contrail topic create %s", topic, topic)}
	}
	slices.SortFunc(all, func(a, b *brokerGroup) int { return cmp.Compare(a.group, b.group) })
	return all, nil
}

func (c Cluster) lookup(topic string) ([]inspect.BrokerGroup, map[string]catalog.Topic, error) {
	if c.Lookup != nil {
		return c.Lookup(topic)
	}
	cluster, err := (&admin.Client{Addr: c.Broker}).Reachable()
	return cluster.Groups, nil, err
}

// fromBroker looks up the topic through c.Broker.
func (c Cluster) fromBroker(topic string) ([]*brokerGroup, error) {
	groups, has, err := c.lookup(topic)
	if err == nil && len(has) == 0 {
		has, err = admin.TopicToUse(groups, topic)
	}
	if err != nil {
		return nil, addPermissionHint(err)
	}
	var all []*brokerGroup
	for i := range groups {
		if t, ok := has[groups[i].Name]; ok {
			all = append(all, newBrokerGroup(&groups[i], t))
		}
	}
	return all, nil
}

func addPermissionHint(err error) error {
	var r *admin.BrokerError
	if errors.As(err, &r) && r.Code == service.CodeNoPermission {
		return fmt.Errorf("%w; with --name-server, you need permission only for the topic", err)
	}
	return err
}

func newBrokerGroup(g *inspect.BrokerGroup, t catalog.Topic) *brokerGroup {
	p := &brokerGroup{group: g.Name}
	if t.Perm&catalog.PermRead != 0 {
		p.read = t.ReadQueues
	}
	if t.Perm&catalog.PermWrite != 0 && !g.Retired {
		p.write = t.WriteQueues
	}
	for _, m := range g.Members {
		switch {
		case m.Addr == "":
		case m.ID == g.Leader:
			p.addrs = slices.Insert(p.addrs, 0, m.Addr)
		default:
			p.addrs = append(p.addrs, m.Addr)
		}
	}
	return p
}

// route is RocketMQ's TopicRouteData.
type route struct {
	Brokers []struct {
		Name  string            `json:"brokerName"`
		Addrs map[string]string `json:"brokerAddrs"`
	} `json:"brokerDatas"`
	Queues []struct {
		Broker string `json:"brokerName"`
		Read   int32  `json:"readQueueNums"`
		Write  int32  `json:"writeQueueNums"`
		Perm   int32  `json:"perm"`
	} `json:"queueDatas"`
}

// fromNameServer looks up the topic through the first name server that responds.
func (c Cluster) fromNameServer(topic string) ([]*brokerGroup, error) {
	err := fmt.Errorf("--name-server %q contains no address", c.NameServer)
	for _, addr := range admin.Addresses(c.NameServer) {
		var b []byte
		b, err = admin.DoWith(admin.BrokerAt(addr, requestTimeout), wire.RouteInfo, nil,
			rpc.Field{Name: "topic", Value: topic}, rpc.Field{Name: "acceptStandardJsonOnly", Value: "true"}, field(wire.FieldToUse, "true"))
		var rejected *admin.BrokerError
		switch {
		case errors.As(err, &rejected) && rejected.Code == service.CodeTopicNotExist:
			return nil, nil
		case errors.As(err, &rejected) && rejected.Code == service.CodeNotSupported:
			return nil, fmt.Errorf("--name-server %s is not a name server (%w)", addr, err)
		case err != nil:
			err = fmt.Errorf("--name-server %s: %w", addr, err)
			continue
		}
		var r route
		if err := wire.Unmarshal(b, &r); err != nil {
			return nil, fmt.Errorf("--name-server %s: cannot parse the route of topic %s: %w", addr, topic, err)
		}
		return r.brokerGroups(), nil
	}
	return nil, err
}

func (r *route) brokerGroups() (all []*brokerGroup) {
	for _, q := range r.Queues {
		g := inspect.BrokerGroup{Name: q.Broker}
		for _, b := range r.Brokers {
			for id, addr := range b.Addrs {
				n, err := strconv.ParseUint(id, 10, 64)
				if b.Name == q.Broker && err == nil { // broker ID 0 is the leader
					g.Members = append(g.Members, inspect.BrokerMember{ID: n, Addr: addr})
				}
			}
		}
		all = append(all, newBrokerGroup(&g, catalog.Topic{ReadQueues: q.Read, WriteQueues: q.Write, Perm: q.Perm}))
	}
	return all
}

// connect dials the leader, falling back to any other replica, which forwards requests that need
// the leader.
func (p *brokerGroup) connect() error {
	if p.client.Addr != "" && p.client.Connect() == nil {
		return nil
	}
	err := errors.New("no replica address is known")
	for _, addr := range p.addrs {
		p.client = admin.BrokerAt(addr, requestTimeout)
		err = p.client.Connect()
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("broker group %s: %w", p.group, err)
}

// skipReplica closes the connection, and makes connect try the other replicas first. A replica that is frozen or cut
// off from its group still accepts connections.
func (p *brokerGroup) skipReplica() {
	p.client.Close()
	if i := slices.Index(p.addrs, p.client.Addr); i >= 0 {
		p.addrs = append(slices.Delete(p.addrs, i, i+1), p.client.Addr)
	}
	p.client = rpc.Client{}
}

// do sends one request, connecting first if necessary.
func (p *brokerGroup) do(code int32, body []byte, fields ...rpc.Field) (*wire.Frame, error) {
	err := p.connect()
	if err != nil {
		return nil, err
	}
	return p.client.Do(code, fields, body)
}

// number sends a request and returns the named integer field of the response.
func (p *brokerGroup) number(code int32, field string, fields ...rpc.Field) (int64, error) {
	f, err := p.do(code, nil, fields...)
	if err != nil {
		return 0, err
	}
	if f.Code != service.CodeSuccess {
		return 0, brokerError(f)
	}
	return f.Int(field, 0)
}

func brokerError(f *wire.Frame) *admin.BrokerError {
	return &admin.BrokerError{Code: int(f.Code), Text: strings.TrimSpace(string(f.Remark))}
}

func field(name, value string) rpc.Field { return rpc.Field{Name: name, Value: value} }

func number[N int | int32 | int64](name string, n N) rpc.Field {
	return rpc.Field{Name: name, Value: strconv.FormatInt(int64(n), 10)}
}
