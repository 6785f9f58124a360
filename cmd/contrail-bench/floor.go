package main

import (
	"encoding/binary"
	"hash/crc32"
	"net"
	"net/netip"
	"sync"

	"github.com/contrailmq/contrail/broker/base/checksum"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// A floor is a server that does only the work that no broker can avoid. It reads with a large buffer, parses the
// header, checksums the body and appends it to a log with group commit, using fdatasync if sync is set. It then
// responds with one write per connection. It has no topics, index or offsets, so nothing could be consumed from it.
type floor struct {
	log interface {
		append(b []byte, sync bool) error
	}
	sync bool

	mu      sync.Mutex
	cond    sync.Cond
	pending []byte
	spare   []byte
	waiting []*floorConn
	at      int64

	whole    *floorMessages // nil if only bodies are stored
	messages int64
}

const floorRead = 128 << 10

type floorConn struct {
	conn      net.Conn
	responses []byte // responses that wait for the commit
	sending   []byte
}

func serveFloor(listen, dir string, sync, messages bool, followers []string) error {
	log, err := newFloorLog(dir)
	if err != nil {
		return err
	}
	s := &floor{log: log, sync: sync}
	if len(followers) > 0 {
		s.log, err = newFloorGroup(log, sync, followers)
		if err != nil {
			return err
		}
	}
	if messages {
		s.whole = &floorMessages{host: netip.MustParseAddrPort("127.0.0.1:10911")}
	}
	s.cond.L = &s.mu
	go s.commit()
	return acceptFloor(listen, func(c net.Conn) { s.serve(&floorConn{conn: c}) })
}

// acceptFloor serves each connection on its own goroutine.
func acceptFloor(listen string, serve func(net.Conn)) error {
	l, err := net.Listen("tcp", listen)
	if err != nil {
		return err
	}
	for {
		c, err := l.Accept()
		if err != nil {
			return err
		}
		go serve(socket.Wrap(c))
	}
}

func (s *floor) serve(c *floorConn) {
	defer c.conn.Close()
	buf, n := make([]byte, floorRead), 0
	var f wire.Frame
	for {
		m, err := c.conn.Read(buf[n:])
		if err != nil {
			return
		}
		n += m
		b := buf[:n]
		s.mu.Lock()
		first := len(c.responses) == 0
		for {
			frame, rest, need, err := wire.Split(b)
			if err != nil || frame != nil && f.Decode(frame) != nil {
				s.mu.Unlock()
				return
			}
			if frame == nil {
				n = copy(buf, rest)
				if need > len(buf) {
					buf = append(buf, make([]byte, need-len(buf))...)
				}
				break
			}
			s.take(c, &f)
			b = rest
		}
		if first && len(c.responses) > 0 {
			s.waiting = append(s.waiting, c)
			s.cond.Signal()
		}
		s.mu.Unlock()
	}
}

func (s *floor) take(c *floorConn, f *wire.Frame) {
	if s.whole != nil {
		s.whole.take(s, c, f)
		return
	}
	sum := checksum.IEEE(f.Body)
	s.pending = append(append(s.pending, byte(sum), byte(sum>>8), byte(sum>>16), byte(sum>>24)), f.Body...)
	w := wire.Response(c.responses, f.Type, f.Opaque, 0, "")
	w.String("msgId", "7F00000100002A9F0000000000000000")
	w.Int("queueId", 0)
	w.Int("queueOffset", s.at)
	c.responses = w.End(0)
}

// commit repeatedly writes the data that accumulated during the previous commit.
func (s *floor) commit() {
	for {
		s.mu.Lock()
		for len(s.waiting) == 0 {
			s.cond.Wait()
		}
		b, conns := s.pending, s.waiting
		s.pending, s.waiting = s.spare[:0], nil
		for _, c := range conns {
			c.sending, c.responses = c.responses, c.sending[:0]
		}
		s.at += int64(len(b))
		s.mu.Unlock()
		if s.whole != nil { // the log record's checksum
			b = binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
		}
		exitOnError(s.log.append(b, s.sync))
		s.spare = b
		for _, c := range conns {
			if _, err := c.conn.Write(c.sending); err != nil {
				c.conn.Close()
			}
		}
	}
}
