package messages

import (
	"cmp"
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
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// patience is how long a broker may take to answer.
const patience = 10 * time.Second

// Cluster is where a topic is looked for.
type Cluster struct {
	Broker     string // address of any member
	NameServer string // several with semicolons between them; "": Broker is asked
}

// place is a broker group with its queues of a topic.
type place struct {
	group       string
	read, write int32
	addrs       []string // of its members, the leader first
	client      rpc.Client
	failed      error // why it could not be reached
}

// places finds the broker groups that have a topic, by name.
func (c Cluster) places(topic string) (all []*place, err error) {
	if err := service.CheckTopicName(topic); err != nil {
		return nil, err
	}
	if c.NameServer != "" {
		all, err = c.routed(topic)
	} else {
		all, err = c.told(topic)
	}
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, &admin.Refusal{Code: service.CodeTopicNotExist,
			Text: fmt.Sprintf("topic %s does not exist; create it with contrail topic create %s", topic, topic)}
	}
	slices.SortFunc(all, func(a, b *place) int { return cmp.Compare(a.group, b.group) })
	return all, nil
}

// told asks a broker for its cluster and the topic's settings, which needs the rights to see them.
func (c Cluster) told(topic string) ([]*place, error) {
	at := admin.Client{Addr: c.Broker}
	groups, err := at.Groups(nil)
	if err != nil {
		return nil, withoutRight(err)
	}
	has, _, err := admin.TopicSettings(groups, topic)
	if err != nil {
		return nil, withoutRight(err)
	}
	var all []*place
	for i := range groups {
		if t, ok := has[groups[i].Name]; ok {
			all = append(all, placeOf(&groups[i], t))
		}
	}
	return all, nil
}

func withoutRight(err error) error {
	var r *admin.Refusal
	if errors.As(err, &r) && r.Code == service.CodeNoPermission {
		return fmt.Errorf("%w; with --name-server the right to the topic is enough", err)
	}
	return err
}

func placeOf(g *inspect.BrokerGroup, t catalog.Topic) *place {
	p := &place{group: g.Name}
	if t.Perm&catalog.PermRead != 0 {
		p.read = t.ReadQueues
	}
	if t.Perm&catalog.PermWrite != 0 {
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

// route is TopicRouteData.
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

// routed asks the first name server that answers.
func (c Cluster) routed(topic string) ([]*place, error) {
	err := fmt.Errorf("--name-server %q names no address", c.NameServer)
	for _, addr := range admin.Addresses(c.NameServer) {
		var b []byte
		b, err = admin.DoWith(admin.BrokerAt(addr, patience), wire.RouteInfo, nil,
			rpc.Field{Name: "topic", Value: topic}, rpc.Field{Name: "acceptStandardJsonOnly", Value: "true"})
		var no *admin.Refusal
		switch {
		case errors.As(err, &no) && no.Code == service.CodeTopicNotExist:
			return nil, nil
		case errors.As(err, &no) && no.Code == service.CodeNotSupported:
			return nil, fmt.Errorf("--name-server %s is no name server (%w)", addr, err)
		case err != nil:
			err = fmt.Errorf("--name-server %s: %w", addr, err)
			continue
		}
		var r route
		if err := wire.Unmarshal(b, &r); err != nil {
			return nil, fmt.Errorf("--name-server %s: the route of %s is not understood: %w", addr, topic, err)
		}
		return r.places(), nil
	}
	return nil, err
}

func (r *route) places() (all []*place) {
	for _, q := range r.Queues {
		g := inspect.BrokerGroup{Name: q.Broker}
		for _, b := range r.Brokers {
			for id, addr := range b.Addrs {
				n, err := strconv.ParseUint(id, 10, 64)
				if b.Name == q.Broker && err == nil { // 0 leads
					g.Members = append(g.Members, inspect.BrokerMember{ID: n, Addr: addr})
				}
			}
		}
		all = append(all, placeOf(&g, catalog.Topic{ReadQueues: q.Read, WriteQueues: q.Write, Perm: q.Perm}))
	}
	return all
}

// connect dials the leader, or else any member: it hands on what only the leader can do.
func (p *place) connect() error {
	if p.client.Addr != "" && p.client.Connect() == nil {
		return nil
	}
	err := errors.New("no member has an address")
	for _, addr := range p.addrs {
		p.client = admin.BrokerAt(addr, patience)
		err = p.client.Connect()
		if err == nil {
			return nil
		}
	}
	return fmt.Errorf("broker group %s: %w", p.group, err)
}

// do asks for one thing.
func (p *place) do(code int32, body []byte, fields ...rpc.Field) (*wire.Frame, error) {
	err := p.connect()
	if err != nil {
		return nil, err
	}
	return p.client.Do(code, fields, body)
}

// number asks for one number about a queue.
func (p *place) number(code int32, field string, fields ...rpc.Field) (int64, error) {
	f, err := p.do(code, nil, fields...)
	if err != nil {
		return 0, err
	}
	if f.Code != service.CodeSuccess {
		return 0, refusalOf(f)
	}
	return f.Int(field, 0)
}

func refusalOf(f *wire.Frame) *admin.Refusal {
	return &admin.Refusal{Code: int(f.Code), Text: strings.TrimSpace(string(f.Remark))}
}

func field(name, value string) rpc.Field { return rpc.Field{Name: name, Value: value} }

func number[N int | int32 | int64](name string, n N) rpc.Field {
	return rpc.Field{Name: name, Value: strconv.FormatInt(int64(n), 10)}
}
