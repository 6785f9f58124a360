package transport

import (
	"bufio"
	"crypto/tls"
	"net"
	"sync"
)

// smallBytes is the size of the buffers above TLS. Copying less than this is cheaper than a record or a call of its own.
const smallBytes = 2 << 10

// A recordSink is the connection below a dialer's TLS. Once it collects, the records stay in memory and the writer sends
// them itself. crypto/tls would make one blocking system call for each record.
type recordSink struct {
	net.Conn

	mu         sync.Mutex // the pong reader may write an alert
	collecting bool
	records    []byte
}

func (s *recordSink) Write(b []byte) (int, error) {
	s.mu.Lock()
	if !s.collecting {
		s.mu.Unlock()
		return s.Conn.Write(b)
	}
	defer s.mu.Unlock()
	s.records = append(s.records, b...)
	return len(b), nil
}

// A sealer encrypts the frames of one connection without writing them.
type sealer struct {
	sink   *recordSink
	plain  *bufio.Writer // joins small buffers into one record
	spare  []byte        // the last result, whose memory the sink gets next
	result [1][]byte
}

// newSealer takes over the writes to a connection that Transport.dial has returned.
func newSealer(conn *tls.Conn) *sealer {
	sink := conn.NetConn().(*recordSink)
	sink.mu.Lock()
	defer sink.mu.Unlock()
	sink.collecting = true
	return &sealer{sink: sink, plain: bufio.NewWriterSize(conn, smallBytes)}
}

// seal returns the bytes to send for bufs. All of them must be sent, and are valid until the next call. A nil sealer
// returns bufs.
func (s *sealer) seal(bufs net.Buffers) (net.Buffers, error) {
	if s == nil {
		return bufs, nil
	}
	for _, b := range bufs {
		_, _ = s.plain.Write(b) // Flush returns the error
	}
	err := s.plain.Flush()
	s.sink.mu.Lock()
	defer s.sink.mu.Unlock()
	s.spare, s.sink.records = s.sink.records, s.spare[:0]
	s.result[0] = s.spare
	return s.result[:], err
}
