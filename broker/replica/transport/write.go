package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	sockets "github.com/contrailmq/contrail/broker/base/socket"
)

const (
	unsentBytes = 256 << 10
	batchKeep   = 1024 // largest batch slice that is reused, in items
)

// limitUnsent limits the unsent data in the socket buffer, because a new raft message has to wait
// behind all of it.
func limitUnsent(conn net.Conn) {
	tc, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { sockets.LimitUnsent(fd, unsentBytes) }) // it fails only after Close
	}
}

// writer writes frames to one connection.
type writer struct {
	p        *peer
	conn     net.Conn // the socket
	items    []item   // the current batch
	b        builder
	out      net.Buffers // buffers for the next writev
	tls      *sealer     // nil for plain TCP
	deadline time.Time
	lock     writeLock
}

// serve writes queued messages to conn until the connection ends. See Transport.dial for socket.
func (p *peer) serve(ctx context.Context, conn, socket net.Conn) error {
	w := &writer{p: p, conn: socket}
	w.b.reset()
	if tc, ok := conn.(*tls.Conn); ok {
		w.tls = newSealer(tc)
	}
	var readErr error
	silent := make(chan struct{})
	go func() {
		readErr = p.readPongs(conn)
		close(silent)  // before Close, so that serve returns readErr and not the write error that Close causes
		socket.Close() // unblocks a pending write
	}()
	w.share()
	err := w.run(ctx, silent)
	w.unshare()
	select {
	case <-silent:
		return readErr // the reader failed first
	default:
		socket.Close()
		<-silent
		return err
	}
}

// run writes batches and pings until a write fails or the pong reader stops.
func (w *writer) run(ctx context.Context, silent <-chan struct{}) error {
	tick := time.NewTicker(w.p.t.limits.ping)
	defer tick.Stop()
	err := w.ping()
	for err == nil {
		busy := false
		busy, err = w.work()
		if busy {
			select {
			case <-tick.C:
				err = errors.Join(err, w.ping())
			default:
			}
			continue
		}
		select {
		case <-w.p.wake:
		case <-tick.C:
			err = w.ping()
		case <-silent:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return err
}

// work writes one batch. It returns false if there was nothing to write.
func (w *writer) work() (bool, error) {
	w.lock.Lock()
	defer w.lock.Unlock()
	if err := w.finishDirect(); err != nil {
		return true, err
	}
	items, from := w.p.next(w.items[:0])
	if len(items) == 0 {
		return false, nil
	}
	if err := w.batch(items); err != nil {
		return true, err
	}
	w.p.written(from, items)
	clear(items)
	w.items = items
	if cap(items) > batchKeep {
		w.items = nil
	}
	return true, nil
}

// batch writes items with as few system calls as the header buffer allows.
func (w *writer) batch(items []item) error {
	for i := range items {
		if err := w.add(&items[i]); err != nil {
			return err
		}
	}
	return w.flush()
}

func (w *writer) add(it *item) error {
	room := peerMessageRoom(it.group)
	if it.m != nil {
		room = messageRoom(it.group, it.m)
	}
	if !w.b.reserve(room) {
		if err := w.flush(); err != nil {
			return err
		}
		w.b.reserve(room)
	}
	if it.m == nil {
		w.b.peerMessage(it.group, it.kind, it.body)
		return nil
	}
	return w.b.message(it.group, it.m, it.size)
}

// ping sends this node's clock, which the pong echoes to measure the round trip.
func (w *writer) ping() error {
	w.lock.Lock()
	defer w.lock.Unlock()
	if err := w.finishDirect(); err != nil {
		return err
	}
	clock := max(uint64(time.Since(w.p.t.started)), 1)
	w.b.head = appendPing(w.b.head, kindPing, clock)
	return w.flush()
}

// flush writes the encoded frames. It extends the deadline about every pieceBytes, so that a slow
// peer is not mistaken for a stuck one.
func (w *writer) flush() error {
	w.b.endBuffer()
	defer w.b.reset()
	for rest := w.b.bufs; len(rest) > 0; {
		n := chunkLen(rest)
		w.out, rest = rest[:n], rest[n:]
		if err := w.push(); err != nil {
			return fmt.Errorf("write: %w", err)
		}
	}
	return nil
}

// chunkLen returns how many leading buffers make up about pieceBytes.
func chunkLen(bufs net.Buffers) int {
	for i, size := 0, 0; i < len(bufs); i++ {
		size += len(bufs[i])
		if size >= pieceBytes {
			return i + 1
		}
	}
	return len(bufs)
}

// push writes w.out to the connection.
func (w *writer) push() error {
	if err := w.extend(); err != nil {
		return err
	}
	var err error
	if w.out, err = w.tls.seal(w.out); err == nil {
		_, err = w.out.WriteTo(w.conn)
	}
	return err
}

// extend extends the write deadline. That is costly, so it does so only after a fifth of the
// timeout has passed.
func (w *writer) extend() error {
	silence, now := w.p.t.limits.silence, time.Now()
	if w.deadline.Sub(now) > silence*4/5 {
		return nil
	}
	w.deadline = now.Add(silence)
	return w.conn.SetWriteDeadline(w.deadline)
}

// readPongs reads pongs until the connection fails or times out.
func (p *peer) readPongs(conn net.Conn) error {
	var b [frameHead + pingBody]byte
	for {
		if err := conn.SetReadDeadline(time.Now().Add(p.t.limits.silence)); err != nil {
			return err
		}
		if _, err := io.ReadFull(conn, b[:]); err != nil {
			return p.t.silence(err)
		}
		clock, err := parsePing(b[:], kindPong)
		if err != nil {
			p.t.counts.malformed.Add(1)
			return err
		}
		if d := int64(time.Since(p.t.started)) - int64(clock); clock > 0 && d >= 0 {
			p.traffic.roundTrip.Store(max(d, 1))
		}
	}
}
