package rpc

import (
	"testing"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/testenv"
)

func exhaust(a *memory.Account) (release func()) {
	n := int(a.Limit()) + 1
	a.Add(n)
	return func() { a.Add(-n) }
}

// A frame for which there is no memory is rejected, and its connection stays usable.
func TestLargeFrameWithoutMemory(t *testing.T) {
	s, _ := serve(t)
	c := dial(t, s)
	exchange := func(size int, code int32) {
		t.Helper()
		if _, err := c.Write(frame(make([]byte, size))); err != nil {
			t.Fatal(err)
		}
		if f := readResponse(t, c); f.Code != code || f.Opaque != 5 {
			t.Fatalf("request of %d bytes: code %d for request %d, want code %d", size, f.Code, f.Opaque, code)
		}
	}
	release := exhaust(&s.opts.Memory.Input)
	exchange(1<<20, codeBusy)
	exchange(100, 0)
	release()
	exchange(1<<20, 0)
	c.Close()
	for _, a := range s.opts.Memory.Accounts() {
		testenv.Eventually(t, a.Name+" is released", func() bool { return a.Used() == 0 })
	}
}

// When the memory for responses is used up, only the clients that do not read theirs are disconnected.
func TestStalledClientsAreClosed(t *testing.T) {
	s, _ := serve(t)
	good, stalled := dial(t, s), dial(t, s)
	if _, err := stalled.Write(frame(make([]byte, 15<<20))); err != nil {
		t.Fatal(err)
	}
	testenv.Eventually(t, "the response is pending", func() bool { return s.opts.Memory.Output.Used() >= 15<<20 })
	defer exhaust(&s.opts.Memory.Output)()
	testenv.Eventually(t, "a connection is closed", func() bool { return s.Stats().OverBudget.Load() == 1 })
	if _, err := good.Write(frame([]byte("x"))); err != nil {
		t.Fatal(err)
	}
	if got := string(readResponse(t, good).Body); got != "x" {
		t.Fatal(got)
	}
}
