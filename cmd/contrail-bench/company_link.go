package main

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A link is a simulated instance's connection to one port. Any goroutine may send requests, and the link's own goroutine
// calls their handlers.
type link struct {
	mu      sync.Mutex
	client  javaClient
	opaque  int32
	pending map[int32]func(*wire.Frame)
}

// dialLink connects from the local address ip. The link is closed when ctx ends. If it breaks earlier, it calls broken.
func dialLink(ctx context.Context, ip net.IP, addr string, broken func(error)) (*link, error) {
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: ip}}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	l := &link{client: javaClient{conn: conn}, pending: map[int32]func(*wire.Frame){}}
	go func() {
		in := frameReader{conn: conn, buf: make([]byte, 4<<10)}
		for ctx.Err() == nil {
			if err := in.next(l.handle); err != nil && ctx.Err() == nil {
				broken(fmt.Errorf("connection to %s: %w", addr, err))
				return
			}
		}
	}()
	return l, nil
}

// request sends a request. fields holds the members of extFields. If done is nil, the request is one-way.
func (l *link) request(code int32, fields string, body []byte, done func(*wire.Frame)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.opaque = (l.opaque + 1) & opaqueMask
	flag := int32(wire.FlagOneway)
	if done != nil {
		flag, l.pending[l.opaque] = 0, done
	}
	l.client.add(code, l.opaque, flag, []byte(fields), body)
	_ = l.client.flush() // the reader reports a broken connection
}

// call is like request, but waits for the response and returns its code.
func (l *link) call(ctx context.Context, code int32, fields string, body []byte) (int32, error) {
	result := make(chan int32, 1)
	l.request(code, fields, body, func(f *wire.Frame) { result <- f.Code })
	select {
	case code := <-result:
		return code, nil
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

func (l *link) handle(f *wire.Frame) error {
	l.mu.Lock()
	if !f.Response() {
		defer l.mu.Unlock()
		if f.Oneway() {
			return nil
		}
		l.client.add(codeNotSupported, f.Opaque, wire.FlagResponse, nil, nil)
		return l.client.flush()
	}
	done := l.pending[f.Opaque]
	delete(l.pending, f.Opaque)
	l.mu.Unlock()
	if done == nil {
		return fmt.Errorf("response to unknown request %d", f.Opaque)
	}
	done(f)
	return nil
}
