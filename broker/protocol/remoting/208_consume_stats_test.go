package remoting

import (
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// RocketMQ reports the committed and the pulled offset, whatever the filter.
func TestConsumeStatsIgnoreTheFilter(t *testing.T) {
	got := consumeOffsetOf(&inspect.GroupQueue{Max: 1100, Committed: 100, LastPullOff: 400, Lag: 10, InFlight: 3, Filtered: 990})
	if want := (consumeOffset{Broker: 1100, Consumer: 100, Pull: 400}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
