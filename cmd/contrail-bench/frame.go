package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/state/message"
)

// A template is an encoded send request. Each message is a copy with its own opaque and UNIQ_KEY.
type template struct {
	bytes    []byte
	opaqueAt int
	keysAt   [][]int // for each message, the offsets of the 16 hex digits that hold its number
}

const (
	keyPrefix = "7F00000100002A9F" // the rest is a counter
	// Placeholders in a template.
	keyMark    = "0123456789ABCDEF"
	opaqueMark = 0x7a7a7a7a
)

// A content describes the messages of a benchmark. In the body, keyMark is replaced with a number that is unique to each message.
type content struct {
	body   []byte
	hasKey bool
}

// newTemplate encodes a request with a JSON header for n messages.
func newTemplate(topic string, queue int, c content, n int) template {
	properties, size := "UNIQ_KEY\x01"+keyPrefix+keyMark+"\x02WAIT\x01true\x02TAGS\x01TagA\x02", len(c.body)
	if c.hasKey {
		properties += "KEYS\x01order-" + keyMark + "\x02"
	}
	if n == 1 {
		return encodeSend(wire.SendMessageV2, topic, queue, properties, c.body, 1)
	}
	// A message of a batch has its size, an unused magic number and checksum, a flag, the body and the properties.
	m := binary.BigEndian.AppendUint32(nil, uint32(22+size+len(properties)))
	m = binary.BigEndian.AppendUint32(append(m, make([]byte, 12)...), uint32(size))
	m = append(binary.BigEndian.AppendUint16(append(m, c.body...), uint16(len(properties))), properties...)
	return encodeSend(wire.SendBatch, topic, queue, "WAIT\x01true\x02", bytes.Repeat(m, n), n)
}

// encodeSend returns the template of a send request for n messages.
func encodeSend(code int32, topic string, queue int, properties string, body []byte, n int) template {
	w := wire.Request(nil, wire.JSON, opaqueMark, code)
	for _, f := range [][2]string{
		{"a", "bench_producer"}, {"b", topic}, {"c", "TBW102"}, {"d", "4"}, {"e", strconv.Itoa(queue)}, {"f", "0"},
		{"g", strconv.FormatInt(time.Now().UnixMilli(), 10)}, {"h", "0"}, {"i", properties}, {"j", "0"},
		{"k", "false"}, {"m", strconv.FormatBool(code == wire.SendBatch)},
	} {
		w.String(f[0], f[1])
	}
	t := template{bytes: append(w.End(len(body)), body...)}
	t.opaqueAt = bytes.Index(t.bytes, []byte(strconv.Itoa(opaqueMark)))
	var marks []int
	for _, m := range regexp.MustCompile(keyMark).FindAllIndex(t.bytes, -1) {
		marks = append(marks, m[0])
	}
	t.keysAt = slices.Collect(slices.Chunk(marks, len(marks)/n))
	return t
}

// bodyOf returns a message body of the given size.
func bodyOf(size int) []byte {
	b := make([]byte, size)
	for i := range b {
		b[i] = byte('a' + i%26)
	}
	return b
}

// append adds one request.
func (t *template) append(dst []byte, opaque uint32, key uint64) []byte {
	at := len(dst)
	dst = append(dst, t.bytes...)
	m := dst[at:]
	strconv.AppendUint(m[t.opaqueAt:t.opaqueAt], uint64(opaque), 10) // ten digits, like the placeholder
	for n, offsets := range t.keysAt {
		first := appendHex(m[offsets[0]:offsets[0]], "", key*tableBatch+uint64(n), len(keyMark), upperHex)
		for _, offset := range offsets[1:] {
			copy(m[offset:], first)
		}
	}
	return dst
}

// A frameReader splits a stream into frames.
type frameReader struct {
	conn net.Conn
	buf  []byte
	n    int
	f    wire.Frame
}

// next reads once and calls f for each complete frame.
func (a *frameReader) next(f func(*wire.Frame) error) error {
	if a.buf == nil {
		a.buf = make([]byte, 256<<10)
	}
	n, err := a.conn.Read(a.buf[a.n:])
	if err != nil {
		return err
	}
	a.n += n
	b := a.buf[:a.n]
	for {
		frame, rest, need, err := wire.Split(b)
		if err != nil {
			return err
		}
		if frame == nil {
			a.n = copy(a.buf, rest)
			if need > len(a.buf) {
				a.buf = append(a.buf, make([]byte, need-len(a.buf))...)
			}
			return nil
		}
		if err := a.f.Decode(frame); err != nil {
			return err
		}
		if err := f(&a.f); err != nil {
			return err
		}
		b = rest
	}
}

// awaitHeartbeat waits for the response to a connection's first request, which is a heartbeat.
func (a *frameReader) awaitHeartbeat() (err error) {
	_ = a.conn.SetReadDeadline(time.Now().Add(stallTimeout))
	for answered := false; err == nil && !answered; {
		err = a.next(func(f *wire.Frame) error {
			answered = answered || f.Response()
			if f.Response() && f.Code != 0 {
				return fmt.Errorf("heartbeat: code %d %s", f.Code, f.Remark)
			}
			return nil
		})
	}
	return err
}

// eachMessage calls f for each message in the body of a pull's response, and returns their number.
func eachMessage(body []byte, f func(message.View)) (n uint64, err error) {
	for ; len(body) > 4; n++ {
		size := int(binary.BigEndian.Uint32(body))
		if size < 4 || size > len(body) {
			return n, fmt.Errorf("message of %d bytes in %d", size, len(body))
		}
		f(message.View(body[:size]))
		body = body[size:]
	}
	return n, nil
}

// dialAsClient connects and identifies itself with a heartbeat, as clients do.
func dialAsClient(addr string, i int) (net.Conn, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	body := fmt.Sprintf(`{"clientID":"127.0.0.1@bench%d","producerDataSet":[{"groupName":"bench_producer"}],`+
		`"consumerDataSet":[]}`, i)
	w := wire.Request(nil, wire.JSON, 1, wire.Heartbeat)
	if _, err = conn.Write(append(w.End(len(body)), body...)); err == nil {
		err = (&frameReader{conn: conn}).awaitHeartbeat()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

func createTopic(addr, topic string, queues int, more ...rpc.Field) error {
	c := rpc.Client{Addr: addr, Timeout: 10 * time.Second}
	defer c.Close()
	n := strconv.Itoa(queues)
	f, err := c.Do(wire.UpdateTopic, append([]rpc.Field{
		{Name: "topic", Value: topic}, {Name: "defaultTopic", Value: "TBW102"}, {Name: "readQueueNums", Value: n},
		{Name: "writeQueueNums", Value: n}, {Name: "perm", Value: "6"}, {Name: "topicFilterType", Value: "SINGLE_TAG"},
		{Name: "topicSysFlag", Value: "0"}, {Name: "order", Value: "false"},
	}, more...), nil)
	if err == nil && f.Code != 0 {
		err = fmt.Errorf("create topic %s at %s: code %d %s", topic, addr, f.Code, f.Remark)
	}
	return err
}
