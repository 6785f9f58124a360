package admin

import (
	"errors"
	"os"
	"sync"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

// Limits on a Pool's idle connections.
const (
	maxIdle      = 16        // for each address
	maxIdleBytes = 256 << 10 // a connection keeps a buffer of the size of its largest response
)

// A Pool reuses connections for requests that are safe to repeat. It is safe for concurrent use, and the zero value is ready
// to use.
type Pool struct {
	mu     sync.Mutex
	idle   map[string][]*rpc.Client
	closed bool
}

// Do is like the function Do. If the server has closed an idle connection, it repeats the request on another.
func (p *Pool) Do(addr string, timeout time.Duration, code int32, body []byte, fields ...rpc.Field) ([]byte, error) {
	for {
		c, reused := p.take(addr)
		c.Timeout = timeout
		f, err := c.Do(code, fields, body)
		if err == nil {
			response, err := bodyOf(f)
			p.put(c, len(response))
			return response, err
		}
		if !reused || errors.Is(err, os.ErrDeadlineExceeded) {
			return nil, err
		}
	}
}

func (p *Pool) take(addr string) (c *rpc.Client, reused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[addr]
	if len(idle) == 0 {
		return new(BrokerAt(addr, 0)), false
	}
	p.idle[addr] = idle[:len(idle)-1]
	return idle[len(idle)-1], true
}

func (p *Pool) put(c *rpc.Client, responseBytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || len(p.idle[c.Addr]) >= maxIdle || responseBytes > maxIdleBytes {
		c.Close()
		return
	}
	if p.idle == nil {
		p.idle = map[string][]*rpc.Client{}
	}
	p.idle[c.Addr] = append(p.idle[c.Addr], c)
}

// Close closes the idle connections, and the others when their requests end.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, idle := range p.idle {
		for _, c := range idle {
			c.Close()
		}
	}
	p.idle, p.closed = nil, true
}
