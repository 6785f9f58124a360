package node

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/control"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/ui/api"
)

const (
	controlsInterval = 200 * time.Millisecond // how often nodes exchange their usage and recompute their shares
	controlsTimeout  = time.Second            // for one request to another node
)

// controlsRequest is the body of a wire.NodeControls request.
type controlsRequest struct {
	Node uint64 `json:"node"` // the sender
	// Version, if it is not 0, makes the receiver fetch the registry from the sender unless it has that version.
	Version uint64 `json:"version,omitempty"`
}

type controlsResponse struct {
	Version uint64         `json:"version"` // of the registry whose rules are in effect
	Usage   control.Report `json:"usage,omitempty"`
}

// applyControls puts the pauses, rate limits and quotas in this node's copy of the registry into effect.
func (n *node) applyControls() {
	now := time.Now().UnixMilli()
	if err := n.controls.Apply(n.objects.Current(), now); err != nil {
		n.log.Error("cannot apply a stored pause, rate limit or quota", "err", err)
	}
}

// otherNodes returns the cluster's nodes except this one.
func (n *node) otherNodes() []config.ReplicationNode {
	return slices.DeleteFunc(slices.Clone(n.conf.Replication.Nodes),
		func(p config.ReplicationNode) bool { return p.ID == n.conf.Replication.ID })
}

// followControls keeps the stored rules in effect, and shares the limits with the other nodes, until the node stops.
func (n *node) followControls() {
	stops := []func(){rpc.Repeat(controlsInterval, func(time.Time) {
		n.watchMetaLeader()
		n.applyControls()
		n.controls.Step(time.Now().UnixMilli())
	})}
	for _, p := range n.otherNodes() {
		c := admin.BrokerAt(p.Brokers[n.metaBroker().name], controlsTimeout)
		stop := rpc.Repeat(controlsInterval, func(time.Time) {
			if !n.controls.Limited() {
				return
			}
			if r, err := controlsCall.Do(&c, controlsRequest{Node: n.conf.Replication.ID}); err == nil {
				n.controls.Receive(p.ID, r.Usage, time.Now().UnixMilli())
			}
		})
		stops = append(stops, func() { go func() { stop(); c.Close() }() }) // do not wait for an unresponsive node
	}
	n.onStop(func(context.Context) error {
		for _, stop := range stops {
			stop()
		}
		return nil
	})
}

// serveControls responds to controlsCall.
func (n *node) serveControls(body []byte) ([]byte, *service.Error) {
	var q controlsRequest
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid request body: %v", err)
	}
	if p := n.conf.Replication.Node(q.Node); p != nil && q.Version > n.objects.Current().Version {
		n.objects.Fetch(p.Brokers[n.metaBroker().name])
	}
	n.applyControls()
	if q.Version != 0 {
		_ = n.syncIDRules(context.Background(), idRulesTimeout) // followIDRules retries, and logs the error
	}
	b, err := json.Marshal(controlsResponse{n.controls.Version(), n.controls.Report(time.Now().UnixMilli())})
	if err != nil {
		return nil, service.Reject(service.CodeSystemError, "%v", err)
	}
	return b, nil
}

// syncControls puts the newest rules that any reachable node has into effect on this node. If push is set, it also
// makes the other nodes apply this node's rules, and returns the IDs of those that did not confirm it.
func (n *node) syncControls(push bool) (unconfirmed []uint64) {
	n.applyControls()
	own := n.controls.Version()
	q := controlsRequest{Node: n.conf.Replication.ID}
	if push {
		q.Version = own
		_ = n.syncIDRules(context.Background(), idRulesTimeout) // followIDRules retries, and logs the error
	}
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, p := range n.otherNodes() {
		requests.Go(func() {
			addr := p.Brokers[n.metaBroker().name]
			r, err := controlsCall.Once(addr, controlsTimeout, q)
			if r.Version > own {
				n.objects.Fetch(addr)
			}
			if err != nil || r.Version < own {
				mu.Lock()
				defer mu.Unlock()
				unconfirmed = append(unconfirmed, p.ID)
			}
		})
	}
	requests.Wait()
	n.applyControls()
	slices.Sort(unconfirmed)
	return unconfirmed
}

// consoleControls implements server.Controls.
type consoleControls struct {
	n *node
	admin.Client
}

func (c consoleControls) Sync() []uint64 { return c.n.syncControls(true) }

func (c consoleControls) Quotas() []inspect.QuotaState { return c.n.controls.Quotas().States(false) }

func (c consoleControls) RateLimit(group string) *inspect.RateLimitState {
	if g := c.n.controls.Group(group); g != nil {
		return g.RateLimit(time.Now().UnixMilli())
	}
	return nil
}

func (c consoleControls) Record(code, topic, group string, fields ...any) {
	b := c.n.metaBroker()
	b.record(journal.NewEvent(code, fields...).About(topic, group))
	b.journal.Flush()
}

func (c consoleControls) Unblock(group, by string, r *api.UnblockQueue) (u inspect.Unblock, err error) {
	groups, err := c.Groups([]string{r.Broker})
	if err != nil {
		return u, err
	}
	offset := int64(-1)
	if !r.DryRun {
		offset = *cmp.Or(r.Offset, &offset)
	}
	b, err := admin.RequestGroup(&groups[0], wire.UnblockQueue, nil, rpc.Field{Name: "consumerGroup", Value: group},
		rpc.Field{Name: "topic", Value: r.Topic}, rpc.Field{Name: "queueId", Value: strconv.Itoa(int(r.QueueID))},
		rpc.Field{Name: "offset", Value: strconv.FormatInt(offset, 10)}, rpc.Field{Name: "by", Value: by})
	if err == nil {
		err = json.Unmarshal(b, &u)
	}
	return u, err
}
