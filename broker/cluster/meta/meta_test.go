package meta

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// A later attempt that fails for certain does not undo one that may have arrived.
func TestRetryRemembersAnUnknownOutcome(t *testing.T) {
	for first, unknown := range map[string]bool{service.OutcomeUnknown + " no response": true, "no leader": false} {
		synctest.Test(t, func(t *testing.T) {
			start, text := time.Now(), first
			m := Group{Leaderless: func() time.Duration { return time.Since(start) }}
			got := m.Retry(t.Context(), func() *service.Error {
				rejected := service.Reject(service.CodeServiceNotAvailable, "%s", text)
				text = "no leader"
				return rejected
			})
			if strings.HasPrefix(got.Text, service.OutcomeUnknown) != unknown {
				t.Errorf("after %q: got %v", first, got)
			}
		})
	}
}

func TestAnUnansweredRegistryChangeHasAnUnknownOutcome(t *testing.T) {
	leader, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer leader.Close()
	go func() { // it dies after each request has arrived
		for c, err := leader.Accept(); err == nil; c, err = leader.Accept() {
			_, _ = io.CopyN(io.Discard, c, 4)
			c.Close()
		}
	}()
	for _, change := range []*registry.Change{nil, {}} {
		got := new(Registry).request(leader.Addr().String(), registryRequest{Change: change})
		if got == nil || strings.HasPrefix(got.Text, service.OutcomeUnknown) != (change != nil) {
			t.Errorf("change %v: got %v", change, got)
		}
	}
}
