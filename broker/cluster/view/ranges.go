package view

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

const (
	describeRangeTimeout = 5 * time.Second
	catchUpTimeout       = time.Second // how long a search waits for this node's replica before it reads from the leader
)

// OpenRanges implements server.Options.Ranges.
func (c *Broker) OpenRanges(ctx context.Context, q inspect.RangeQuery, before map[string]int64) []inspect.Range {
	brokers := c.Groups.All()
	ranges := make([]inspect.Range, len(brokers))
	var wg sync.WaitGroup
	for i, b := range brokers {
		q := q
		q.Before = before[b.Name]
		wg.Go(func() {
			ranges[i] = c.openRange(ctx, b, q)
			ranges[i].Broker, ranges[i].Aliases = b.Name, b.Svc.Shard().Aliases()
		})
	}
	wg.Wait()
	return ranges
}

// openRange opens a range in one broker group. It prefers this node's replica, which costs the leader nothing, provided
// that the replica has everything that the leader has. Without a leader, it reads the replica as it is.
func (c *Broker) openRange(ctx context.Context, b *groups.Replica, q inspect.RangeQuery) inspect.Range {
	if b.Svc.Leads() {
		if reader, err := b.Svc.Inspect.OpenRangeAsLeader(q); err == nil {
			return inspect.Range{RangeInfo: reader.RangeInfo, Next: reader.Next}
		}
	}
	_, elsewhere := c.Groups.Remote(b)
	var info inspect.RangeInfo
	body, err := c.requestRange(b, wire.DescribeRange, q, describeRangeTimeout)
	if err == nil {
		err = json.Unmarshal(body, &info)
	}
	if err != nil && elsewhere {
		return inspect.Range{Err: err}
	}
	if !elsewhere {
		ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		if err != nil || b.Svc.Inspect.AwaitEntry(ctx, info.Index) == nil {
			reader, rejected := b.Svc.Inspect.OpenRange(q)
			if rejected != nil {
				return inspect.Range{Err: rejected}
			}
			if err != nil || reader.Messages >= info.Messages { // each replica applies retention on its own
				return inspect.Range{RangeInfo: reader.RangeInfo, Next: reader.Next, Unconfirmed: err != nil}
			}
		}
	}
	q.Before = info.End
	return inspect.Range{RangeInfo: info, Next: func() ([]message.View, error) { return c.readRemoteRange(b, &q) }}
}

// readRemoteRange reads the next messages of a range from the leader, and lowers q.Before accordingly.
func (c *Broker) readRemoteRange(b *groups.Replica, q *inspect.RangeQuery) (page []message.View, err error) {
	if q.Before == 0 { // the range is empty
		return nil, nil
	}
	body, err := c.requestRange(b, wire.ReadRange, *q, admin.DefaultTimeout)
	if err != nil {
		return nil, err
	}
	for len(body) > 0 {
		v, err := message.Parse(body)
		if err != nil {
			return nil, err
		}
		page, body, q.Before = append(page, v), body[len(v):], v.Position()
	}
	return page, nil
}

// requestRange sends a request about a range to the leader of b's broker group.
func (c *Broker) requestRange(b *groups.Replica, code int32, q inspect.RangeQuery, timeout time.Duration) ([]byte, error) {
	leader := c.Groups.Leader(b)
	if leader == 0 {
		return nil, errors.New("the broker group has no leader")
	}
	body, _ := json.Marshal(q) // it cannot fail
	body, err := admin.DoWith(admin.BrokerAt(c.Groups.Addr(b.Name, leader), timeout), code, body)
	if err != nil {
		return nil, fmt.Errorf("node %d: %w", leader, err)
	}
	return body, nil
}
