package chaos

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/namesrv"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/test/harness"
)

// Place is the position of a message in the cluster.
type Place = harness.Place

// Sent is the history of one message.
type Sent struct {
	ID            string
	Worker        int
	Invoked, Done time.Time
	Tries         int
	Unknown       int // attempts that may have stored it
	Acked         bool
	At            Place // set if Acked
	Why           string
}

// Producers imitates the official producers. It refreshes its route periodically and uses the queues in turn. After a
// failure it retries with the same message ID in another broker group. Each worker has one request in flight.
type Producers struct {
	Topic    string
	Workers  int
	Tries    int           // per message; official producers try three times
	Pause    time.Duration // between two messages of a worker
	OneQueue bool          // each worker uses one queue and retries until the send succeeds
	Body     int
	Servers  []string
	RouteFor time.Duration // route refresh interval; official clients use 30 s

	mu     sync.Mutex
	hist   []Sent
	acks   []ack
	number atomic.Int64
	route  atomic.Pointer[map[string]string]
	stop   chan struct{}
	done   sync.WaitGroup
}

type ack struct {
	at    time.Time
	group string
}

// idPrefix starts the ID of every message that this package sends.
const idPrefix = "7F00000100002A9F"

// Start waits until the name servers know all broker groups, and starts sending.
func (p *Producers) Start() error {
	p.stop = make(chan struct{})
	p.refresh(0)
	for range 100 {
		if len(p.routes()) == len(harness.Groups) {
			break
		}
		time.Sleep(100 * time.Millisecond)
		p.refresh(rand.IntN(len(p.Servers)))
	}
	if len(p.routes()) != len(harness.Groups) {
		return fmt.Errorf("the name servers know %v", p.routes())
	}
	p.done.Add(1 + p.Workers)
	go p.refresher()
	for w := range p.Workers {
		go p.worker(w)
	}
	return nil
}

// Stop stops sending and waits for the requests in flight.
func (p *Producers) Stop() {
	close(p.stop)
	p.done.Wait()
}

func (p *Producers) stopped() bool {
	select {
	case <-p.stop:
		return true
	default:
		return false
	}
}

func (p *Producers) routes() map[string]string {
	if m := p.route.Load(); m != nil {
		return *m
	}
	return nil
}

func (p *Producers) refresher() {
	defer p.done.Done()
	server := 0
	for {
		select {
		case <-p.stop:
			return
		case <-time.After(p.RouteFor):
			// An official client uses one name server until it fails. Rotating imitates clients of all of them.
			for range p.Servers {
				known := p.refresh(server)
				server = (server + 1) % len(p.Servers)
				if known {
					break
				}
			}
		}
	}
}

// refresh queries a name server for the leaders. Broker groups that it omits keep their old route.
func (p *Producers) refresh(server int) bool {
	leaders, err := queryRoute(p.Servers[server])
	if err != nil {
		return false
	}
	next := map[string]string{}
	maps.Copy(next, p.routes())
	maps.Copy(next, leaders)
	p.route.Store(&next)
	return true
}

// queryRoute returns each broker group's leader according to a name server.
func queryRoute(server string) (map[string]string, error) {
	c := rpc.Client{Addr: server, Timeout: 2 * time.Second}
	defer c.Close()
	f, err := c.Do(wire.RouteInfo, []rpc.Field{{Name: "topic", Value: "TBW102"}}, nil)
	if err != nil {
		return nil, err
	}
	if f.Code != 0 {
		return nil, fmt.Errorf("route: code %d %s", f.Code, f.Remark)
	}
	var r namesrv.Route
	if err := json.Unmarshal(f.Body, &r); err != nil {
		return nil, err
	}
	out := map[string]string{}
	for _, b := range r.Brokers {
		if a := b.Addrs["0"]; a != "" {
			out[b.Broker] = a
		}
	}
	return out, nil
}

func (p *Producers) worker(w int) {
	defer p.done.Done()
	clients := map[string]*rpc.Client{}
	defer func() {
		for _, c := range clients {
			c.Close()
		}
	}()
	for turn := w; !p.stopped(); turn++ {
		s := Sent{ID: fmt.Sprintf("%s%016X", idPrefix, p.number.Add(1)), Worker: w, Invoked: time.Now()}
		p.deliver(&s, turn, clients)
		s.Done = time.Now()
		p.mu.Lock()
		p.hist = append(p.hist, s)
		if s.Acked {
			p.acks = append(p.acks, ack{s.Done, s.At.Group})
		}
		p.mu.Unlock()
		time.Sleep(p.Pause)
	}
}

// deliver sends a message until it is acknowledged or the attempts are used up. With OneQueue set, it keeps trying
// until the producers stop.
func (p *Producers) deliver(s *Sent, turn int, clients map[string]*rpc.Client) {
	last := ""
	for s.Tries < p.Tries || p.OneQueue && !p.stopped() {
		group, queue := p.choose(s.Worker, turn+s.Tries, last)
		addr := p.routes()[group]
		c := clients[group]
		if c == nil || c.Addr != addr {
			// Do not keep the old connection for when the route returns. An official client would notice if a restart
			// closed it in the meantime, but rpc.Client would waste an attempt on it.
			if c != nil {
				c.Close()
			}
			c = &rpc.Client{Addr: addr, Timeout: 3 * time.Second}
			clients[group] = c
		}
		s.Tries++
		offset, err := p.try(c, s.ID, queue)
		if err == nil {
			s.Acked, s.At = true, Place{Group: group, Queue: queue, Offset: offset}
			return
		}
		if !isDefinite(err) {
			s.Unknown++
		}
		s.Why, last = err.Error(), group
		time.Sleep(5 * time.Millisecond)
	}
}

// choose returns the broker group and queue for a worker's next attempt. It avoids last, the group of the previous
// failed attempt, unless OneQueue is set.
func (p *Producers) choose(w, turn int, last string) (string, int64) {
	if p.OneQueue {
		return harness.Groups[w%len(harness.Groups)], int64(w/len(harness.Groups)) % harness.Queues
	}
	g := harness.Groups[turn%len(harness.Groups)]
	if g == last {
		g = harness.Groups[(turn+1)%len(harness.Groups)]
	}
	return g, int64(turn/len(harness.Groups)) % harness.Queues
}

// A definiteError means that the message was certainly not stored.
type definiteError struct{ error }

func isDefinite(err error) bool {
	var d definiteError
	var op *net.OpError
	return errors.As(err, &d) || errors.As(err, &op) && op.Op == "dial"
}

func (p *Producers) try(c *rpc.Client, id string, queue int64) (int64, error) {
	f, err := c.Do(wire.SendMessageV2, []rpc.Field{
		{Name: "a", Value: "chaos"}, {Name: "b", Value: p.Topic}, {Name: "c", Value: "TBW102"},
		{Name: "d", Value: strconv.Itoa(harness.Queues)},
		{Name: "e", Value: strconv.FormatInt(queue, 10)}, {Name: "f", Value: "0"},
		{Name: "g", Value: strconv.FormatInt(time.Now().UnixMilli(), 10)},
		{Name: "h", Value: "0"}, {Name: "i", Value: "UNIQ_KEY\x01" + id + "\x02KEYS\x01key-" + id + "\x02"},
	}, bodyOf(id, p.Body))
	if err != nil {
		return 0, err
	}
	if f.Code != 0 {
		err := fmt.Errorf("code %d %s", f.Code, f.Remark)
		if f.Code == 1 && strings.Contains(string(f.Remark), "NOT KNOWN") {
			return 0, err
		}
		return 0, definiteError{err}
	}
	if got, _ := f.Int("queueId", -1); got != queue {
		return 0, fmt.Errorf("sent to queue %d, but the response names queue %d", queue, got)
	}
	return f.Int("queueOffset", -1)
}

// bodyOf returns a body that repeats the message ID, so that mixed-up bodies can be detected.
func bodyOf(id string, n int) []byte {
	b := make([]byte, 0, n+len(id))
	for len(b) < n {
		b = append(b, id...)
	}
	return b[:n]
}

// History returns the messages that were sent so far.
func (p *Producers) History() []Sent {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.hist)
}

// AckedSince counts a broker group's acks after a time. An empty group means all.
func (p *Producers) AckedSince(group string, since time.Time) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := len(p.acks) - 1; i >= 0 && p.acks[i].at.After(since); i-- {
		if group == "" || p.acks[i].group == group {
			n++
		}
	}
	return n
}

// Gap returns the longest time between from and to without an ack from a broker group. An empty group means any.
func (p *Producers) Gap(group string, from, to time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	last, longest := from, time.Duration(0)
	for _, a := range p.acks {
		if group != "" && a.group != group || a.at.Before(from) || a.at.After(to) {
			continue
		}
		longest, last = max(longest, a.at.Sub(last)), a.at
	}
	return max(longest, to.Sub(last))
}
