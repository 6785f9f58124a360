package backend

import (
	"cmp"
	"encoding/json"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/controls"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/ui/api"
)

// Controls implements server.Controls, for the cluster's pauses, rate limits and quotas.
type Controls struct {
	Sharing *controls.Sharing
	admin.Client
}

// Sync and the following methods implement server.Controls.
func (c Controls) Sync() []uint64 { return c.Sharing.Sync(true) }

func (c Controls) Quotas() []inspect.QuotaState {
	return c.Sharing.Rules.Quotas().States(false)
}

func (c Controls) RateLimit(group string) *inspect.RateLimitState {
	if g := c.Sharing.Rules.Group(group); g != nil {
		return g.RateLimit(time.Now().UnixMilli())
	}
	return nil
}

func (c Controls) Record(code, topic, group string, fields ...any) {
	b := c.Sharing.Groups.Meta()
	b.Record(journal.NewEvent(code, fields...).About(topic, group))
	b.Journal.Flush()
}

func (c Controls) Unblock(group, by string, r *api.UnblockQueue) (u inspect.Unblock, err error) {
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
