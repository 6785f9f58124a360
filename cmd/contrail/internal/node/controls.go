package node

import (
	"cmp"
	"encoding/json"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/ui/api"
)

// consoleControls implements server.Controls.
type consoleControls struct {
	n *node
	admin.Client
}

func (c consoleControls) Sync() []uint64 { return c.n.controls.Sync(true) }

func (c consoleControls) Quotas() []inspect.QuotaState {
	return c.n.controls.Rules.Quotas().States(false)
}

func (c consoleControls) RateLimit(group string) *inspect.RateLimitState {
	if g := c.n.controls.Rules.Group(group); g != nil {
		return g.RateLimit(time.Now().UnixMilli())
	}
	return nil
}

func (c consoleControls) Record(code, topic, group string, fields ...any) {
	b := c.n.groups.Meta()
	b.Record(journal.NewEvent(code, fields...).About(topic, group))
	b.Journal.Flush()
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
