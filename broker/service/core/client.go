package core

import (
	"net/netip"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// Identity is what a client said of itself in its heartbeat or request headers.
type Identity struct {
	ClientID string
	Language string // JAVA, GO …
	Version  string // V5_5_0 …
}

// Client is one connection as a front knows it. The front creates it at accept and closes it once.
type Client struct {
	Addr      netip.AddrPort
	Protocol  string // remoting or grpc
	addrText  string
	identity  atomic.Pointer[Identity]
	closed    atomic.Bool
	producers map[string]*producer // by group; used by the connection's reading goroutine only
	last      *producer            // of the last message; likewise
	// Target is what sending keeps of the last message's topic.
	Target any
}

// producer is one producer group of a connection; it is defined anew when the client tells another identity.
type producer struct {
	shard.Producer
	identity *Identity
}

const producersMax = 1000 // groups of one connection

// NewClient is a connection that has not said who it is.
func NewClient(addr netip.AddrPort, protocol string) *Client {
	c := &Client{Addr: addr, addrText: addr.String(), Protocol: protocol, producers: map[string]*producer{}}
	c.identity.Store(&Identity{})
	return c
}

// Gone says that its connection ended.
func (c *Client) Gone() bool { return c.closed.Load() }

// End says that its connection ended.
func (c *Client) End() { c.closed.Store(true) }

// AddrText is the client's ip:port.
func (c *Client) AddrText() string { return c.addrText }

// Identity is the latest one told.
func (c *Client) Identity() Identity { return *c.identity.Load() }

// SetIdentity stores what the client said of itself.
func (c *Client) SetIdentity(id Identity) {
	if *c.identity.Load() != id {
		c.identity.Store(&id)
	}
}

// Name is what the trail calls a client: its id, or its address before it told one.
func (c *Client) Name() string {
	if id := c.Identity().ClientID; id != "" {
		return id
	}
	return c.addrText
}

// Producer finds or makes the trail's name of a producer group of this connection.
func (s *Store) Producer(c *Client, group []byte) *shard.Producer {
	id := c.identity.Load()
	if c.last == nil || c.last.Group != string(group) {
		c.last = c.producers[string(group)]
	}
	if p := c.last; p != nil && p.identity == id {
		return &p.Producer
	}
	if len(c.producers) >= producersMax {
		clear(c.producers)
	}
	p := &producer{identity: id}
	p.Ref, p.Group, p.ClientID = s.Shard.NewRef(), string(group), id.ClientID
	p.Addr, p.Language, p.Version, p.Protocol = c.addrText, id.Language, id.Version, c.Protocol
	c.producers[p.Group] = p
	c.last = p
	return &p.Producer
}
