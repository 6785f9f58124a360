package cached

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

func TestIncomingRateExcludesSystemTopics(t *testing.T) {
	p := between(Counters{AtMillis: 1000}, Counters{AtMillis: 2000,
		Flow: inspect.Flow{MessagesIn: 40, BytesIn: 4000, SystemMessagesIn: 27, SystemBytesIn: 2700}})
	if p.In != 13 || p.SystemIn != 27 || p.BytesIn != 1300 {
		t.Errorf("%+v", p)
	}
}
