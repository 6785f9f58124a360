package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/replica/backup"
)

const requestTimeout = 30 * time.Second // per request

// sources returns a backup source for each broker group, and one for the trail. A group's leader
// can be looked up through any replica that was known when the backup started.
func sources(a *admin.Client) ([]backup.Source, *trailSource, error) {
	c, err := a.Reachable()
	if err != nil {
		return nil, nil, err
	}
	if name, found := c.UnopenedGroup(); found {
		return nil, nil, fmt.Errorf("the node at --broker %s has not opened broker group %s, which the backup would lack: try again, or use another node",
			a.Addr, name)
	}
	t, nodes := &trailSource{}, map[uint64]bool{}
	known := []string{a.Addr}
	var out []backup.Source
	for _, g := range c.Groups {
		for _, m := range g.Members {
			if m.Addr != "" && !slices.Contains(known, m.Addr) {
				known = append(known, m.Addr)
			}
			if m.Addr != "" && !nodes[m.ID] {
				nodes[m.ID] = true
				t.nodes = append(t.nodes, newReplicaClient("node", m))
			}
		}
	}
	for _, g := range c.Groups {
		out = append(out, backup.Source{Name: g.Name,
			Members: func(context.Context) (backup.Member, []backup.Member, error) { return findReplicas(known, g.Name) }})
	}
	if len(t.nodes) == 0 {
		return nil, nil, fmt.Errorf("the node at --broker %s reported no replica addresses", a.Addr)
	}
	return out, t, nil
}

// findReplicas queries the known addresses in turn until one reports a leader for the group. It returns that leader
// and the followers that are in sync. If no address reports one, leader is nil, and err is the error of the last
// query, which may be nil.
func findReplicas(known []string, group string) (leader backup.Member, others []backup.Member, err error) {
	for _, addr := range known {
		var groups []inspect.BrokerGroup
		groups, err = (&admin.Client{Addr: addr}).Groups([]string{group})
		if _, ok := errors.AsType[*admin.BrokerError](err); ok {
			return nil, nil, err
		}
		if err != nil {
			err = fmt.Errorf("%w: %w", backup.ErrUnavailable, err)
			continue
		}
		g := &groups[0]
		for _, m := range g.Members {
			if m.Addr == "" {
				continue
			}
			k := newReplicaClient("replica", m)
			switch {
			case m.ID == g.Leader:
				leader = k
			case m.InStep():
				others = append(others, k)
			}
		}
		if leader != nil {
			return leader, others, nil
		}
		others = nil
	}
	return nil, nil, err
}

func newReplicaClient(kind string, m inspect.BrokerMember) *admin.Replica {
	return &admin.Replica{Name: fmt.Sprintf("%s %d (%s)", kind, m.ID, m.Addr), Client: admin.BrokerAt(m.Addr, requestTimeout)}
}

// trailSource implements backup.TrailSource by querying the cluster's nodes.
type trailSource struct {
	nodes []*admin.Replica
	from  *admin.Replica // a node that responded to States
}

// States implements backup.TrailSource. It skips unreachable nodes. Their latest journal records
// reach the trail when they return, and are included in the next backup.
func (t *trailSource) States(ctx context.Context) (all []backup.TrailState, err error) {
	for _, m := range t.nodes {
		var s backup.TrailState
		f, err := m.Request(ctx, "trail")
		if errors.Is(err, backup.ErrUnavailable) {
			continue
		}
		if err == nil {
			err = json.Unmarshal(f.Body, &s)
		}
		if err != nil {
			return nil, err
		}
		t.from = m
		all = append(all, s)
	}
	if len(all) == 0 {
		return nil, errors.New("no node is responding")
	}
	return all, nil
}

// Slices implements backup.TrailSource.
func (t *trailSource) Slices(ctx context.Context) (all []backup.TrailSlice, err error) {
	f, err := t.from.Request(ctx, "trail-slices")
	if err == nil {
		err = json.Unmarshal(f.Body, &all)
	}
	return all, err
}

// Rows implements backup.TrailSource.
func (t *trailSource) Rows(ctx context.Context, reader string, of backup.TrailSlice, off int64) ([]byte, error) {
	f, err := t.from.Request(ctx, "trail-rows", rpc.Field{Name: "reader", Value: reader},
		rpc.Field{Name: "table", Value: of.Table}, admin.Number("hour", of.Hour), admin.Number("rows", of.Rows),
		admin.Number("offset", off))
	if err != nil {
		return nil, err
	}
	return f.Body, nil
}
