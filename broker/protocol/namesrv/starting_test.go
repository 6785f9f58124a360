package namesrv

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

func TestNoRouteWhileStarting(t *testing.T) {
	t.Parallel()
	var missing atomic.Value
	missing.Store("still starting")
	s := startWith(t, Options{MissingRoutes: func() string { return missing.Load().(string) }})
	checkTurnedAway(t, s, "still starting")
	missing.Store("")
	if f, err := askRoute(dialServer(t, s), wire.LanguageJava); err != nil || f.Code != codeTopicMissing {
		t.Errorf("after the start: %+v, %v", f, err)
	}
}

func TestNoRouteWithoutThePrimary(t *testing.T) {
	t.Parallel()
	checkTurnedAway(t, startWith(t, Options{Primary: func() []string { return nil }}), "cannot reach the primary")
}

func TestNoRouteFromAStartingPrimary(t *testing.T) {
	t.Parallel()
	starting := startWith(t, Options{MissingRoutes: func() string { return "still starting" }})
	if f, err := askRoute(dialServer(t, startStandby(t, starting)), wire.LanguageJava); err != nil || f.Code != codeError {
		t.Errorf("got %+v, %v; want an error that does not call the topic missing", f, err)
	}
}

func TestAStandbyPassesOverAStartingPrimary(t *testing.T) {
	t.Parallel()
	starting := startWith(t, Options{MissingRoutes: func() string { return "still starting" }})
	var asked atomic.Bool
	ready := startWith(t, Options{BeforeRoute: func(string) { asked.Store(true) }})
	f, err := askRoute(dialServer(t, startStandby(t, starting, ready)), wire.LanguageJava)
	if err != nil || f.Code != codeTopicMissing || !asked.Load() {
		t.Errorf("got %+v, %v; want the response of the ready name server (asked: %t)", f, err, asked.Load())
	}
}

// startStandby starts a name server that forwards to primaries, beginning with the first.
func startStandby(t *testing.T, primaries ...*Server) *Server {
	var addrs []string
	for _, s := range primaries {
		addrs = append(addrs, s.Addr().String())
	}
	return startWith(t, Options{Primary: func() []string { return addrs },
		Dial: func(addr string, timeout time.Duration) rpc.Client { return rpc.Client{Addr: addr, Timeout: timeout} }})
}

func checkTurnedAway(t *testing.T, s *Server, reason string) {
	t.Helper()
	if f, err := askRoute(dialServer(t, s), wire.LanguageGo); err == nil {
		t.Errorf("a Go client got %+v", f)
	}
	command := rpc.Client{Addr: s.Addr().String(), Timeout: time.Minute}
	defer command.Close()
	f, err := command.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: "orders"}, {Name: wire.FieldToUse, Value: "true"}}, nil)
	if err != nil || f.Code != codeError || !strings.Contains(string(f.Remark), reason) {
		t.Errorf("contrail produce got %+v, %v", f, err)
	}
	// A client that keeps asking must lose its connection too, or it would never try another name server.
	java, errors := dialServer(t, s), 0
	testenv.Eventually(t, "the connection to be closed", func() bool {
		f, err := askRoute(java, wire.LanguageJava)
		if err != nil {
			return true
		}
		if f.Code != codeError || !strings.Contains(string(f.Remark), reason) {
			t.Fatalf("a Java client got code %d: %s", f.Code, f.Remark)
		}
		errors++
		return false
	})
	if errors == 0 {
		t.Error("a Java client got no response")
	}
}

func startWith(t *testing.T, o Options) *Server {
	o.Listen, o.Log = "127.0.0.1:0", slog.Default()
	s, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Shutdown(context.Background()) })
	return s
}

func dialServer(t *testing.T, s *Server) net.Conn {
	c, err := net.Dial("tcp", s.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func askRoute(c net.Conn, language uint8) (*wire.Frame, error) {
	w := wire.Request(nil, wire.JSON, 1, wire.RouteInfo)
	w.SetLanguage(language)
	w.String("topic", "orders")
	// With its own version, the request would count as one of this program's, which is not held.
	request := bytes.Replace(w.End(0), fmt.Append(nil, `"version":`, wire.OwnVersion), []byte(`"version":317`), 1)
	if _, err := c.Write(request); err != nil {
		return nil, err
	}
	f := new(wire.Frame)
	_, err := rpc.ReadFrame(c, f, nil)
	return f, err
}
