package main

import (
	"encoding/binary"
	"net"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// heartbeatInterval matches the Java client.
const heartbeatInterval = 30 * time.Second

// A javaClient is a connection whose requests mimic those of the Java client. It buffers requests until flush is
// called.
type javaClient struct {
	conn      net.Conn
	in        frameReader
	out       []byte
	fields    []byte // scratch space
	heartbeat []byte // the body of a heartbeat
	beatAt    time.Time
}

// heartbeatOpaque is the opaque of all heartbeats and one-way requests. Other requests use non-negative values.
const heartbeatOpaque = -1

// dialJavaClient connects, and waits for the response to the first heartbeat.
func dialJavaClient(addr, heartbeat string) (*javaClient, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &javaClient{conn: conn, in: frameReader{conn: conn}, heartbeat: []byte(heartbeat)}
	c.beat(time.Now())
	if err = c.flush(); err == nil {
		err = c.in.awaitHeartbeat()
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}

// beat adds a heartbeat if one is due.
func (c *javaClient) beat(now time.Time) {
	if now.Sub(c.beatAt) >= heartbeatInterval {
		c.beatAt = now
		c.add(wire.Heartbeat, heartbeatOpaque, 0, nil, c.heartbeat)
	}
}

// add adds a frame. fields holds the members of the JSON object extFields. Frequent requests are built without package
// fmt, which would take a third of the generator's CPU time.
func (c *javaClient) add(code, opaque, flag int32, fields, body []byte) {
	start := len(c.out)
	b := appendNumber(append(c.out, make([]byte, 8)...), `{"code":`, int64(code))
	b = append(append(b, `,"extFields":{`...), fields...)
	b = appendNumber(b, `},"flag":`, int64(flag))
	b = appendNumber(b, `,"language":"JAVA","opaque":`, int64(opaque))
	b = append(appendNumber(b, `,"serializeTypeCurrentRPC":"JSON","version":`, wire.OwnVersion), '}')
	header := len(b) - start - 8
	binary.BigEndian.PutUint32(b[start:], uint32(4+header+len(body)))
	binary.BigEndian.PutUint32(b[start+4:], uint32(header))
	c.out = append(b, body...)
}

func (c *javaClient) flush() error {
	if len(c.out) == 0 {
		return nil
	}
	_ = c.conn.SetWriteDeadline(time.Now().Add(stallTimeout))
	_, err := c.conn.Write(c.out)
	c.out = c.out[:0]
	return err
}

// appendNumber appends text and then n in decimal.
func appendNumber(dst []byte, text string, n int64) []byte {
	return strconv.AppendInt(append(dst, text...), n, 10)
}

const lowerHex, upperHex = "0123456789abcdef", "0123456789ABCDEF"

// appendHex appends text and then the last digits of n in hex.
func appendHex(dst []byte, text string, n uint64, digits int, alphabet string) []byte {
	dst = append(dst, text...)
	for i := digits - 1; i >= 0; i-- {
		dst = append(dst, alphabet[n>>(4*i)&15])
	}
	return dst
}
