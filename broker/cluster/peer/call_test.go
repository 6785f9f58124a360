package peer

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
)

// echo responds with the request's field "name" and its body, or rejects the request if its code is 2.
type echo struct{}

func (echo) Open(*rpc.Conn)  {}
func (echo) Flush(*rpc.Conn) {}
func (echo) Close(*rpc.Conn) {}

func (echo) Frame(c *rpc.Conn, f *wire.Frame) {
	call := c.Call(f)
	if f.Code == 2 {
		call.Fail(service.CodeSystemBusy, "busy")
		return
	}
	call.OK(fmt.Appendf(nil, "%s%s", f.String("name"), f.Body))
}

func TestCalls(t *testing.T) {
	s, err := rpc.Listen(rpc.Options{Listen: "127.0.0.1:0", Handler: echo{}, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	addr := s.Addr().String()
	for want, do := range map[string]func() ([]byte, error){
		"":    func() ([]byte, error) { return Call[None, []byte](1).Once(addr, time.Minute, None{}) },
		"raw": func() ([]byte, error) { return Call[[]byte, []byte](1).Once(addr, time.Minute, []byte("raw")) },
		`{"N":1}`: func() ([]byte, error) {
			return Call[struct{ N int }, []byte](1).Once(addr, time.Minute, struct{ N int }{1})
		},
		"field": func() ([]byte, error) {
			return Call[[]rpc.Field, []byte](1).Once(addr, time.Minute, []rpc.Field{{Name: "name", Value: "field"}})
		},
	} {
		if got, err := do(); string(got) != want || err != nil {
			t.Errorf("sent %q (%v), want %q", got, err, want)
		}
	}
	if got, err := Call[int, int](1).Once(addr, time.Minute, 7); got != 7 || err != nil {
		t.Errorf("got %d, %v", got, err)
	}
	if _, err := Call[string, int](1).Once(addr, time.Minute, "seven"); err == nil || Rejected(err) {
		t.Errorf("a response of the wrong type: %v", err)
	}
	if _, err := Call[int, int](2).Once(addr, time.Minute, 7); !Rejected(err) || Forwarded(err).Code != service.CodeSystemBusy {
		t.Errorf("a rejection: %v", err)
	}
	_ = s.Shutdown(t.Context())
	if _, err := Call[int, int](1).Once(addr, time.Minute, 7); Rejected(err) || Forwarded(err).Code != service.CodeServiceNotAvailable {
		t.Errorf("a node that is down: %v", err)
	}
}

func TestAnUnansweredChangeHasAnUnknownOutcome(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	for _, mayHaveArrived := range []bool{true, false} {
		_, err := Call[int, int](1).Once(silent.Addr().String(), 300*time.Millisecond, 7)
		if failed := ForwardedChange(err); strings.HasPrefix(failed.Text, service.OutcomeUnknown) != mayHaveArrived {
			t.Errorf("may have arrived %t: %v", mayHaveArrived, failed)
		}
		silent.Close()
	}
}
