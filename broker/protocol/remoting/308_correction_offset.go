package remoting

import (
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// correctionOffset handles QUERY_CORRECTION_OFFSET. For each queue of a topic, it returns the lowest offset
// committed by any group that is not in filterGroups, or math.MaxInt64 if compareGroup's offset is lower
// still. Unlike RocketMQ's AdminBrokerProcessor.queryCorrectionOffset, it does not delete the filtered
// groups' offsets as a side effect.
func correctionOffset(c *conn, call *rpc.Call, f *wire.Frame) {
	var without []string
	if list := f.String("filterGroups"); list != "" {
		without = strings.Split(list, ",")
	}
	call.JSON(map[string]any{"correctionOffsets": c.s.svc.Offsets.Correction(f.String("topic"),
		f.String("compareGroup"),
		without)})
}
