package main

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"

	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// floorPull is the floor for pulls. For each request it reads the messages from a file with one call, verifies their
// checksums, and writes them after a header. It has no topics, groups, filters or stored offsets.
type floorPull struct {
	file vfs.File
	size int64 // of each message
}

// floorPulled is the number of messages in each queue. Each queue has its own, so that a pull does not find its
// messages in the CPU cache.
const floorPulled = 250_000

func servePullFloor(listen, dir string) error {
	s, err := newFloorPull(dir)
	if err != nil {
		return err
	}
	return acceptFloor(listen, s.serve)
}

func newFloorPull(dir string) (*floorPull, error) {
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	body := make([]byte, 1024)
	for i := range body {
		body[i] = byte('a' + i%26)
	}
	one := message.Append(nil, &message.Draft{Topic: []byte(topic), Body: body, BornHost: host, StoreHost: host,
		Properties: []byte("UNIQ_KEY\x01" + keyPrefix + "0123456789ABCDEF\x02WAIT\x01true\x02TAGS\x01TagA\x02")})
	var fs vfs.OS
	err := fs.MkdirAll(dir)
	if err != nil {
		return nil, err
	}
	f, err := fs.Create(filepath.Join(dir, "messages"))
	if err != nil {
		return nil, err
	}
	var b []byte
	for n := 0; err == nil && n < queues*floorPulled; n += 1000 {
		b = b[:0]
		for range 1000 {
			b = append(b, one...)
		}
		_, err = f.WriteAt(b, int64(n*len(one)))
	}
	return &floorPull{f, int64(len(one))}, err
}

func (s *floorPull) serve(conn net.Conn) {
	defer conn.Close()
	in := frameReader{conn: conn}
	var out []byte
	for {
		err := in.next(func(f *wire.Frame) (err error) {
			out, err = s.answer(out[:0], f)
			if err == nil {
				_, err = conn.Write(out)
			}
			return err
		})
		if err != nil {
			return
		}
	}
}

func (s *floorPull) answer(out []byte, f *wire.Frame) ([]byte, error) {
	var queue, from, n int64
	for i := range f.Fields {
		switch string(f.Fields[i].Name) {
		case "queueId":
			queue = number(f.Fields[i].Value)
		case "queueOffset":
			from = number(f.Fields[i].Value)
		case "maxMsgNums":
			n = number(f.Fields[i].Value)
		}
	}
	next := from + n
	if next+n > floorPulled {
		next = 0
	}
	w := wire.Response(out, f.Type, f.Opaque, 0, "")
	w.Int("suggestWhichBrokerId", 0)
	w.Int("nextBeginOffset", next)
	w.Int("minOffset", 0)
	w.Int("maxOffset", floorPulled)
	out = w.End(int(n * s.size))
	at := len(out)
	if cap(out)-at < int(n*s.size) {
		out = append(make([]byte, 0, at+int(n*s.size)), out...)
	}
	out = out[:at+int(n*s.size)]
	_, err := s.file.ReadAt(out[at:], (queue*floorPulled+from)*s.size)
	if err != nil {
		return nil, err
	}
	for b := out[at:]; len(b) > 0; b = b[binary.BigEndian.Uint32(b):] {
		if !message.View(b[:binary.BigEndian.Uint32(b)]).BodyIntact() {
			return nil, fmt.Errorf("a message at offset %d is corrupt", from)
		}
	}
	return out, nil
}
