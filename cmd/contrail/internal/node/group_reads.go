package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/s2"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/flows"
)

// Every node answers for the whole cluster. It reads a broker group from its own replica if it has one, and otherwise runs the
// same function on another node. If no replica responds, the group is omitted, and responses and alerts say so.

const (
	readTimeout = 3 * time.Second
	// readRetryDelay is how long a node is skipped after it has not responded.
	readRetryDelay = 5 * time.Second
	// omittedFor is how long a group counts as omitted after a failed read. It covers the responses that are still being
	// computed from that read, and those that viewers share.
	omittedFor   = 6 * time.Second
	maxReadBytes = 256 << 20 // of a decompressed result
)

var errOmitted = errors.New("no replica responds")

// remoteReads is the state of the reads of one broker group from other nodes.
type remoteReads struct {
	pool        admin.Pool
	silentAt    sync.Map                      // node ID → time at which a request last timed out
	failedAt    atomic.Pointer[time.Time]     // when a read last found no replica
	born        atomic.Int64                  // identifies the group's log; 0 until it has been read
	flows       atomic.Pointer[flows.Watcher] // what this node serves as readFlows; set only for the meta group
	flowsReadAt atomic.Int64                  // when another node last read it, in Unix nanoseconds
}

// A groupRead reads a result of type R from a replica.
type groupRead[R any] struct {
	name string
	run  func(context.Context, *broker, readArgs) (R, *service.Error)
}

// readResult is the response to wire.ReadReplica, before it is compressed.
type readResult[R any] struct {
	Value    R
	Rejected *service.Error
}

// servedReads holds the reads by name. Nodes of different versions exchange the names, so they must not change.
var servedReads = map[string]func(context.Context, *broker, readArgs) any{}

func newRead[R any](name string, run func(context.Context, *broker, readArgs) (R, *service.Error)) groupRead[R] {
	servedReads[name] = func(ctx context.Context, b *broker, a readArgs) any {
		value, rejected := run(ctx, b, a)
		if rejected != nil { // its cause cannot be decoded
			rejected = &service.Error{Code: rejected.Code, Text: rejected.Text, Reason: rejected.Reason}
		}
		return readResult[R]{value, rejected}
	}
	return groupRead[R]{name, run}
}

// from reads from b's group. The error is a *service.Error from the replica, or wraps errOmitted.
func (r groupRead[R]) from(ctx context.Context, n *node, b *broker, a readArgs) (R, error) {
	value, err := r.tryFrom(ctx, n, b, a)
	if errors.Is(err, errOmitted) {
		b.reads.failedAt.Store(new(time.Now()))
	}
	return value, err
}

// tryFrom is like from, but a failure does not make the group count as omitted. It is for reads that have a fallback.
func (r groupRead[R]) tryFrom(ctx context.Context, n *node, b *broker, a readArgs) (value R, err error) {
	if n.hasWholeReplica(b) {
		return r.onNode(ctx, n, b, n.conf.Replication.ID, a)
	}
	for _, id := range n.readableReplicas(b) {
		if value, err = r.onNode(ctx, n, b, id, a); !errors.Is(err, errOmitted) {
			return value, err
		}
	}
	return value, fmt.Errorf("broker group %s: %w", b.name, errOmitted)
}

// fromAll returns the results of the broker groups that respond. It is for reads that cannot fail otherwise.
func (r groupRead[R]) fromAll(n *node, a readArgs) (all []R) {
	for _, b := range n.brokers.all() {
		if value, err := r.from(context.Background(), n, b, a); err == nil {
			all = append(all, value)
		}
	}
	return all
}

// onNode is like from, but reads the replica on the given node.
func (r groupRead[R]) onNode(ctx context.Context, n *node, b *broker, node uint64, a readArgs) (value R, err error) {
	var result readResult[R]
	if node == n.conf.Replication.ID {
		result.Value, result.Rejected = r.run(ctx, b, a)
	} else if err := n.requestRead(b, node, r.name, a, &result); err != nil {
		return value, fmt.Errorf("%w: %v", errOmitted, err)
	}
	if result.Rejected != nil {
		return result.Value, result.Rejected
	}
	return result.Value, nil
}

func (n *node) requestRead(b *broker, node uint64, name string, a readArgs, result any) error {
	args, _ := json.Marshal(a) // it cannot fail
	body, err := b.reads.pool.Do(n.memberAddr(b.name, node), readTimeout, wire.ReadReplica, args, rpc.Field{Name: "read", Value: name})
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		b.reads.silentAt.Store(node, time.Now())
	}
	if err != nil {
		return err
	}
	if size, _ := s2.DecodedLen(body); size > maxReadBytes {
		return fmt.Errorf("a result of %d bytes exceeds the limit of %d", size, maxReadBytes)
	}
	if body, err = s2.Decode(nil, body); err != nil {
		return err
	}
	return json.Unmarshal(body, result)
}

// readHandler implements remoting.Options.ReadReplica. Results are compressed, so that the longest list of topics fits in
// a frame.
func (n *node) readHandler(b *broker) func(string, []byte) ([]byte, *service.Error) {
	return func(name string, args []byte) ([]byte, *service.Error) {
		var a readArgs
		run := servedReads[name]
		if run == nil || json.Unmarshal(args, &a) != nil {
			return nil, service.Reject(service.CodeInvalidParameter, "invalid read %.100q", name)
		}
		if !n.started.Load() || !n.hasWholeReplica(b) {
			return nil, service.Reject(service.CodeServiceNotAvailable, "this node has no complete replica of %s", b.name)
		}
		ctx, cancel := context.WithTimeout(context.Background(), readTimeout)
		defer cancel()
		body, err := json.Marshal(run(ctx, b, a))
		if err != nil {
			return nil, service.Reject(service.CodeSystemError, "%v", err)
		}
		return s2.Encode(nil, body), nil
	}
}

// hasVoter reports whether this node's replica speaks for b's group. One that was removed, or is still being added, has
// only part of the log.
func (n *node) hasVoter(b *broker) bool {
	if n.members == nil || n.site.Standby() {
		return true
	}
	_, elsewhere := n.remoteGroup(b)
	voters := b.svc.Shard().Status().Members.Voters // none before the group's first start
	return !elsewhere && (len(voters) == 0 || slices.Contains(voters, n.conf.Replication.ID))
}

// hasWholeReplica is like hasVoter, but excludes a replica that is copying a damaged log again.
func (n *node) hasWholeReplica(b *broker) bool {
	return n.hasVoter(b) && !b.svc.Shard().Status().Repairing
}

// readableReplicas returns the other nodes that may have a replica of b's group and are likely to respond, the leader first.
func (n *node) readableReplicas(b *broker) (ids []uint64) {
	g := n.groupState(b)
	for _, p := range n.otherNodes() {
		at, timedOut := b.reads.silentAt.Load(p.ID)
		switch {
		case !n.members.connected(p.ID), timedOut && time.Since(at.(time.Time)) < readRetryDelay:
		case p.ID == g.Leader:
			ids = slices.Insert(ids, 0, p.ID)
		case g.HasReplicaOn(p.ID):
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// omittedGroups returns the broker groups that recent reads have left out. Call it after the reads.
func (n *node) omittedGroups() (names []string) {
	for _, b := range n.brokers.all() {
		if at := b.reads.failedAt.Load(); at != nil && time.Since(*at) < omittedFor {
			names = append(names, b.name)
		}
	}
	for _, g := range n.topology().Groups {
		if g.Done && n.brokers.find(g.Name) == nil { // this node cannot open its port
			names = append(names, g.Name)
		}
	}
	return names
}

// probeRemoteGroups keeps omittedGroups current between requests, and starts counting messages before the first scrape.
func (n *node) probeRemoteGroups() {
	for _, b := range n.brokers.all() {
		if _, elsewhere := n.remoteGroup(b); !elsewhere {
			continue
		}
		born, err := readBorn.from(context.Background(), n, b, readArgs{})
		if err != nil {
			continue
		}
		b.reads.born.CompareAndSwap(0, born)
		if !b.counts.started() {
			n.countRemotely(b, func(*inspect.TopicCount) {})
		}
	}
}

// born identifies the log of b's group, or returns 0. A node without a replica needs that to ship its journal, which has
// its own events and those of its clients.
func (b *broker) born() int64 { return cmp.Or(b.svc.Shard().Born(), b.reads.born.Load()) }
