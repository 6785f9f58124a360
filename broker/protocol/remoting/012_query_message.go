package remoting

import (
	"context"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

const queryTimeout = 5 * time.Second

// OriginalField is set in a QUERY_NOT_FOUND response for the ID of a send that deduplication has dropped. It holds the ID of the
// original, which is in another broker group.
const OriginalField = "contrailOriginal"

// queryMessage handles QUERY_MESSAGE, which finds up to maxNum messages of a topic by key, between two
// timestamps in milliseconds. If _UNIQUE_KEY_QUERY is set, the key is a message ID. The response body holds
// the messages in their stored format; the code is QUERY_NOT_FOUND if there are none.
func queryMessage(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	q := service.QueryRequest{
		Topic: f.String("topic"), Key: f.String("key"), Unique: f.Bool("_UNIQUE_KEY_QUERY", false),
		MaxMessages: int(a.int("maxNum", 0)), BeginMillis: a.int("beginTimestamp", 0),
		EndMillis: a.int("endTimestamp", 0),
	}
	if q.Unique {
		q.MaxMessages = 0
	}
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), queryTimeout)
	defer cancel()
	body, millis, position, err := c.s.svc.Query(ctx, q)
	fields := []rpc.Field{
		{Name: "indexLastUpdateTimestamp", Value: strconv.FormatInt(millis, 10)},
		{Name: "indexLastUpdatePhyoffset", Value: strconv.FormatInt(position, 10)},
	}
	if err != nil {
		if originals, _ := c.s.svc.Shard().OriginalsOf(q.Topic, q.Key); q.Unique && len(originals) > 0 {
			fields = append(fields, rpc.Field{Name: OriginalField, Value: originals[0].ID})
		}
		call.Respond(err.Code, err.Text, nil, fields...)
		return
	}
	call.OK(c.found(f, body), fields...)
}
