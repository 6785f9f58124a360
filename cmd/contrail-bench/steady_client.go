package main

import (
	"encoding/binary"
	"fmt"
	"net"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// heartbeatInterval is the Java client's.
const heartbeatInterval = 30 * time.Second

// A javaClient is a connection whose requests look like those of the Java client. It collects requests until flush.
type javaClient struct {
	conn      net.Conn
	in        frameReader
	out       []byte
	heartbeat []byte // the body of a heartbeat
	beatAt    time.Time
}

// heartbeatOpaque is the opaque of all heartbeats and one-way requests. Other requests have one that is not negative.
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
		c.add(wire.Heartbeat, heartbeatOpaque, 0, c.heartbeat, "")
	}
}

// add adds a frame. The format and its arguments are the members of the JSON object extFields.
func (c *javaClient) add(code, opaque, flag int32, body []byte, format string, args ...any) {
	start := len(c.out)
	b := fmt.Appendf(append(c.out, make([]byte, 8)...), `{"code":%d,"extFields":{`, code)
	b = fmt.Appendf(b, format, args...)
	b = fmt.Appendf(b, `},"flag":%d,"language":"JAVA","opaque":%d,"serializeTypeCurrentRPC":"JSON","version":%d}`, flag, opaque,
		wire.OwnVersion)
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
