package replicas

import (
	"testing"
	"time"

	"github.com/contrailmq/contrail/tracing/derive/derivetest"
	"github.com/contrailmq/contrail/tracing/trail"
)

func TestARebuildExportsNoSpanAgain(t *testing.T) {
	for _, leads := range []bool{true, false} {
		rows := &derivetest.Rows{}
		sink := (&Memory{Started: time.UnixMicro(10)}).newRows(rows, &BrokerGroup{Leads: func() bool { return leads }})
		for _, at := range []int64{9, 10} {
			sink.Message(&trail.StoredMessage{Message: trail.Message{AppendedMicros: at}})
			sink.Delivery(&trail.StoredDelivery{Delivery: trail.Delivery{SentMicros: at}})
		}
		if (len(rows.Messages) == 1) != leads || len(rows.Messages) > 1 || len(rows.Deliveries) != 1 {
			t.Errorf("leads %v: got %d messages and %d deliveries", leads, len(rows.Messages), len(rows.Deliveries))
		}
	}
}
