package namesrv

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func TestNoRouteWhileStarting(t *testing.T) {
	t.Parallel()
	var missing atomic.Value
	s, err := Start(Options{Listen: "127.0.0.1:0", Log: slog.Default(), MissingRoutes: func() string { return missing.Load().(string) }})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Shutdown(context.Background())
	for _, reason := range []string{"starting", ""} {
		missing.Store(reason)
		c, err := net.Dial("tcp", s.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		w := wire.Request(nil, wire.JSON, 1, wire.RouteInfo)
		w.SetLanguage(wire.LanguageJava)
		w.String("topic", "orders")
		if _, err = c.Write(w.End(0)); err == nil {
			_, err = rpc.ReadFrame(c, new(wire.Frame), nil)
		}
		c.Close()
		if responded := err == nil; responded != (reason == "") {
			t.Errorf("with missing routes %q: %v", reason, err)
		}
	}
}
