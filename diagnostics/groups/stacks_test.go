package groups

import (
	"slices"
	"strings"
	"testing"
)

const javaStacks = `ConsumeMessageThread_billing_1          TID: 41 STATE: BLOCKED
ConsumeMessageThread_billing_1          shop.Ledger.book(Ledger.java:41)
ConsumeMessageThread_billing_1          shop.Listener.consumeMessage(Listener.java:12)

NettyClientSelector_1                   TID: 12 STATE: RUNNABLE
NettyClientSelector_1                   sun.nio.ch.EPoll.wait(Native Method)
`

const goStacks = "goroutine 33 [sync.Mutex.Lock, 2 minutes]:\nsync.runtime_SemacquireMutex(0x0)\n\n" +
	"goroutine 7 [chan receive]:\nmain.main()\n"

func TestThreadsThatWaitForLocks(t *testing.T) {
	for _, c := range []struct {
		stacks string
		want   []string
	}{
		{javaStacks, []string{"ConsumeMessageThread_billing_1 at shop.Ledger.book(Ledger.java:41)"}},
		{goStacks, []string{"goroutine 33 at sync.runtime_SemacquireMutex(0x0)"}},
		{"", nil},
		{"nonsense\nTID: x", nil},
	} {
		if got := BlockedThreads(c.stacks); !slices.Equal(got, c.want) {
			t.Errorf("%q", got)
		}
	}
	if got := StillBlocked([]string{"a", "b"}, []string{"b", "c"}); !slices.Equal(got, []string{"b"}) {
		t.Errorf("%q", got)
	}
	if got := ConsumingThreads(javaStacks); !strings.Contains(got, "Ledger.book") || strings.Contains(got, "Netty") {
		t.Errorf("%q", got)
	}
	golang := "goroutine 1 [running]:\nruntime/pprof.write()\n\ngoroutine 9 [sleep]:\ntime.Sleep(0x1)\nmain.bill()\n" +
		"github.com/apache/rocketmq-client-go/v2/consumer.(*pushConsumer).consumeInner(0x1)\n"
	got := ConsumingThreads(golang)
	if !strings.Contains(got, "main.bill") || strings.Contains(got, "pprof") {
		t.Errorf("Go client: got %s", got)
	}
	if got := ConsumingThreads(strings.Repeat("é", maxStackBytes)); len(got) > maxStackBytes+3 {
		t.Errorf("got %d bytes, want the dump truncated", len(got))
	}
}
