package remoting

import "github.com/contrailmq/contrail/broker/protocol/wire"

// litePull handles LITE_PULL_MESSAGE, which DefaultLitePullConsumer sends. It is identical to PULL_MESSAGE.
func (c *conn) litePull(f *wire.Frame) { c.pull(f) }
