package site

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A Network gives a command its connections to the nodes, and its clock.
type Network interface {
	// Status returns a node's confirmed report, with its whole history.
	Status(addr string) (*Report, error)
	Change(addr string, c Change) error
	Tails(addr string) ([]Tail, error)
	// OpenTails returns a reader for the files of a node's tails.
	OpenTails(addr string) (fetch Fetcher, release func())
	// Each calls f for each node, in any order or at once, and waits for the calls.
	Each(nodes Nodes, f func(*Node))
	Now() time.Time
	// Sleep waits for d, and reports whether ctx is still active.
	Sleep(ctx context.Context, d time.Duration) bool
}

// brokerPorts is the real Network.
type brokerPorts struct{}

func (brokerPorts) Status(addr string) (*Report, error) {
	k, r := admin.BrokerAt(addr, pollTimeout), &Report{}
	defer k.Close()
	return r, call(&k, wire.SiteStatus, StatusRequest{Confirm: true}, r)
}

func (brokerPorts) Change(addr string, c Change) error {
	k := admin.BrokerAt(addr, 2*freezeTimeout)
	defer k.Close()
	return call(&k, wire.SiteChange, c, &struct{}{}, rpc.Field{Name: "step", Value: c.Step})
}

func (brokerPorts) Tails(addr string) (tails []Tail, err error) {
	k := admin.BrokerAt(addr, fetchTimeout)
	defer k.Close()
	err = call(&k, wire.SiteLost, LostRequest{}, &tails)
	return tails, err
}

func (brokerPorts) OpenTails(addr string) (Fetcher, func()) {
	k := admin.BrokerAt(addr, fetchTimeout)
	return func(q LostRequest) (chunk []byte, err error) {
		err = call(&k, wire.SiteLost, q, &chunk)
		return chunk, err
	}, func() { k.Close() }
}

func (brokerPorts) Each(nodes Nodes, f func(*Node))                 { each(nodes, f) }
func (brokerPorts) Now() time.Time                                  { return time.Now() }
func (brokerPorts) Sleep(ctx context.Context, d time.Duration) bool { return sleep(ctx, d) }

// each calls f for all items at once, and waits for the calls.
func each[T any](items []T, f func(T)) {
	var wg sync.WaitGroup
	for _, item := range items {
		wg.Go(func() { f(item) })
	}
	wg.Wait()
}

// sleep waits for d, and reports whether ctx is still active.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// call sends a JSON request and decodes the response into out.
func call(c *rpc.Client, code int32, in, out any, fields ...rpc.Field) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	f, err := c.Do(code, fields, body)
	if err != nil {
		return err
	}
	if f.Code != 0 {
		return &admin.BrokerError{Code: int(f.Code), Text: string(f.Remark)}
	}
	return json.Unmarshal(f.Body, out)
}
