// Package peer sends the requests between the nodes of a cluster. Each kind of request is declared once, as a Call with the types of
// its request and its response. Nodes of different versions exchange them, so the encoding of a released Call must not change.
package peer

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
)

// A Call is a request code with the types of its request and its response. A []byte is the body itself, a []rpc.Field is the
// request's header, and any other type is a body in JSON.
type Call[Q, R any] int32

// None is the request of a Call that has no arguments.
type None struct{}

// Do sends a request over c. The error is an *admin.BrokerError if the node has rejected it.
func (call Call[Q, R]) Do(c *rpc.Client, request Q) (response R, err error) {
	fields, body, err := encode(request)
	if err != nil {
		return response, err
	}
	f, err := c.Do(int32(call), fields, body)
	if err != nil {
		return response, err
	}
	if f.Code != service.CodeSuccess {
		return response, &admin.BrokerError{Code: int(f.Code), Text: string(f.Remark)}
	}
	return call.decode(c.Addr, slices.Clone(f.Body)) // c reuses its buffer
}

// Once is like Do, on a connection of its own.
func (call Call[Q, R]) Once(addr string, timeout time.Duration, request Q) (R, error) {
	c := admin.BrokerAt(addr, timeout)
	defer c.Close()
	return call.Do(&c, request)
}

// Pooled is like Do, on a connection of a pool. The request must be safe to repeat.
func (call Call[Q, R]) Pooled(p *admin.Pool, addr string, timeout time.Duration, request Q) (response R, err error) {
	fields, body, err := encode(request)
	if err != nil {
		return response, err
	}
	if body, err = p.Do(addr, timeout, int32(call), body, fields...); err != nil {
		return response, err
	}
	return call.decode(addr, body)
}

func (call Call[Q, R]) decode(addr string, body []byte) (response R, _ error) {
	if raw, ok := any(&response).(*[]byte); ok {
		*raw = body
	} else if err := json.Unmarshal(body, &response); err != nil {
		return *new(R), fmt.Errorf("cannot parse the response of %s to request %d: %w", addr, int32(call), err)
	}
	return response, nil
}

func encode(request any) (fields []rpc.Field, body []byte, err error) {
	switch v := request.(type) {
	case None:
	case []rpc.Field:
		fields = v
	case []byte:
		body = v
	default:
		body, err = json.Marshal(v)
	}
	return fields, body, err
}

// Rejected reports whether err is a node's rejection, as opposed to the lack of a usable response.
func Rejected(err error) bool {
	_, ok := errors.AsType[*admin.BrokerError](err)
	return ok
}

// Forwarded returns the error of a request that was sent on a client's behalf, as that client should get it. It is nil if err is.
func Forwarded(err error) *service.Error {
	if err == nil {
		return nil
	}
	if r, ok := errors.AsType[*admin.BrokerError](err); ok {
		return service.Reject(r.Code, "%s", r.Text)
	}
	return service.Reject(service.CodeServiceNotAvailable, "%v", err)
}

// ForwardedChange is like Forwarded for a request that changes something. If it may have arrived, but has got no response, the error
// says that its outcome is unknown.
func ForwardedChange(err error) *service.Error {
	failed := Forwarded(err)
	op, isNetwork := errors.AsType[*net.OpError](err)
	neverSent := isNetwork && op.Op == "dial"
	if failed != nil && !Rejected(err) && !neverSent {
		failed.Text = service.OutcomeUnknown + " " + failed.Text
	}
	return failed
}
