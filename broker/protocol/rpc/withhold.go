package rpc

import "time"

// Withhold delays the responses on all open connections until Shutdown, but for at most limit. Requests are still
// served. Shutdown then closes each connection right after writing its responses.
//
// A request fails if it crosses the closing of its connection, and most clients cannot be told to stop sending. But a
// thread that waits for a response sends nothing, and it learns of the closed connection together with that response.
func (s *Server) Withhold(limit time.Duration) {
	s.eachLocked(func(c *Conn) { c.withheld = true })
	time.AfterFunc(limit, func() { s.eachLocked((*Conn).releaseLocked) })
}

// eachLocked calls f for each connection, with that connection's lock held.
func (s *Server) eachLocked(f func(*Conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.mu.Lock()
		f(c)
		c.mu.Unlock()
	}
}

func (c *Conn) releaseLocked() {
	c.withheld = false
	c.cond.Broadcast()
}

// releaseAndCloseLocked makes the write goroutine close the connection once it has written any withheld responses.
func (c *Conn) releaseAndCloseLocked() {
	c.closing = c.withheld
	c.releaseLocked()
}
