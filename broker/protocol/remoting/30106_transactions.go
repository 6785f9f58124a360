package remoting

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// transactions handles a Contrail extension that returns an inspect.TransactionList: counts, and
// the oldest undecided half messages of this broker group. The optional producerGroup field filters
// them, and discarded selects the discarded ones instead. The limit field defaults to 100 and may be up to 1000.
func transactions(c *conn, call *rpc.Call, f *wire.Frame) {
	limit, ok := c.listLimit(call, f)
	if !ok {
		return
	}
	list := c.s.svc.Transactions.List(inspect.TransactionQuery{Group: f.String("producerGroup"), Discarded: f.Bool("discarded", false), Limit: limit})
	for i := range list.Halves {
		if h := &list.Halves[i]; !c.canRead(h.Topic) {
			h.Keys = ""
		}
	}
	call.JSON(list)
}
