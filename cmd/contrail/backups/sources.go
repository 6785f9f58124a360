package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// replicaClient is a client for one replica's broker port.
type replicaClient struct {
	name string
	rpc.Client
}

const requestTimeout = 30 * time.Second // per request

// sources returns a backup source for each broker group, and one for the trail. A group's leader
// can be looked up through any replica that was known when the backup started.
func sources(a *admin.Client) ([]backup.Source, *trailSource, error) {
	c, err := a.Cluster()
	if err != nil {
		return nil, nil, err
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
		var rejected *admin.BrokerError
		if errors.As(err, &rejected) {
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

func newReplicaClient(kind string, m inspect.BrokerMember) *replicaClient {
	return &replicaClient{fmt.Sprintf("%s %d (%s)", kind, m.ID, m.Addr), admin.BrokerAt(m.Addr, requestTimeout)}
}

// String implements backup.Member.
func (m *replicaClient) String() string { return m.name }

// request sends one request. The response is valid until the next request.
func (m *replicaClient) request(ctx context.Context, op string, fields ...rpc.Field) (*wire.Frame, error) {
	err := context.Cause(ctx)
	if err != nil {
		return nil, err
	}
	f, err := m.Do(wire.Backup, append(fields, rpc.Field{Name: "what", Value: op}), nil)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: %w", backup.ErrUnavailable, err)
	case f.Code == service.CodeQueryNotFound:
		return nil, fmt.Errorf("%s: %w: %s", m, backup.ErrGone, f.Remark)
	case f.Code == service.CodeNotSupported:
		return nil, fmt.Errorf("%s runs a version that does not support backups; upgrade it first", m)
	case f.Code == service.CodeNoPermission || f.Code == service.CodeInvalidParameter:
		return nil, &admin.BrokerError{Code: int(f.Code), Text: fmt.Sprintf("%s: %s", m, f.Remark)}
	case f.Code != service.CodeSuccess: // the replica has just lost leadership, or its disk is failing
		return nil, fmt.Errorf("%w: %s: %s", backup.ErrUnavailable, m, f.Remark)
	}
	return f, nil
}

func number[N int | int64 | uint32 | uint64](name string, n N) rpc.Field {
	return rpc.Field{Name: name, Value: strconv.FormatInt(int64(n), 10)}
}

// State implements backup.Member.
func (m *replicaClient) State(ctx context.Context, entry uint64) (h backup.ReplicaInventory, err error) {
	f, err := m.request(ctx, "state", number("entry", entry))
	if err == nil {
		err = json.Unmarshal(f.Body, &h)
	}
	return h, err
}

// Entries implements backup.Member. A single entry may span several responses.
func (m *replicaClient) Entries(ctx context.Context, first, last uint64) (all []byte, err error) {
	for size := int64(1); int64(len(all)) < size; {
		f, err := m.request(ctx, "entries", number("from", first), number("to", last), number("offset", len(all)))
		if err != nil {
			return nil, err
		}
		size, err = f.Int("size", 0)
		if err != nil || len(f.Body) == 0 {
			return nil, errors.Join(err, fmt.Errorf("%s: invalid response of %d bytes", m, len(f.Body)))
		}
		all = append(all, f.Body...)
	}
	return all, nil
}

// Checkpoint implements backup.Member.
func (m *replicaClient) Checkpoint(ctx context.Context, applied uint64, off int64, length int) ([]byte, error) {
	return m.readChunk(ctx, "checkpoint", length, number("entry", applied), number("offset", off))
}

// Letters implements backup.Member.
func (m *replicaClient) Letters(ctx context.Context, of shard.LetterFileInfo, off int64, length int) ([]byte, error) {
	return m.readChunk(ctx, "letters", length, number("segment", of.Segment), number("sum", of.Sum), number("offset", off))
}

func (m *replicaClient) readChunk(ctx context.Context, op string, length int, fields ...rpc.Field) ([]byte, error) {
	f, err := m.request(ctx, op, append(fields, number("length", length))...)
	if err != nil {
		return nil, err
	}
	if len(f.Body) != length {
		return nil, fmt.Errorf("%s: got a response of %d bytes, want %d", m, len(f.Body), length)
	}
	return slices.Clone(f.Body), nil
}

// trailSource implements backup.TrailSource by querying the cluster's nodes.
type trailSource struct {
	nodes []*replicaClient
	from  *replicaClient // a node that responded to States
}

// States implements backup.TrailSource. It skips unreachable nodes. Their latest journal records
// reach the trail when they return, and are included in the next backup.
func (t *trailSource) States(ctx context.Context) (all []backup.TrailState, err error) {
	for _, m := range t.nodes {
		var s backup.TrailState
		f, err := m.request(ctx, "trail")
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
	f, err := t.from.request(ctx, "trail-slices")
	if err == nil {
		err = json.Unmarshal(f.Body, &all)
	}
	return all, err
}

// Rows implements backup.TrailSource.
func (t *trailSource) Rows(ctx context.Context, reader string, of backup.TrailSlice, off int64) ([]byte, error) {
	f, err := t.from.request(ctx, "trail-rows", rpc.Field{Name: "reader", Value: reader},
		rpc.Field{Name: "table", Value: of.Table}, number("hour", of.Hour), number("rows", of.Rows),
		number("offset", off))
	if err != nil {
		return nil, err
	}
	return f.Body, nil
}
