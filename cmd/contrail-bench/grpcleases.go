package main

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"strconv"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/contrailmq/contrail/broker/protocol/h2"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// leasesFloor is the floor for gRPC receives. It reads 32 stored messages with one call, verifies and encodes them,
// and appends each lease and ack to a file before it responds. All of that runs on the connection's reader goroutine.
// It has no topics, groups, filters, deadlines or signatures.
type leasesFloor struct {
	messages *floorPull
	log      vfs.File
	end      atomic.Int64 // of log
	calls    atomic.Int64
}

const leasesRecordMax = 4096 // bytes

// A leasesConn is a connection to a leasesFloor.
type leasesConn struct {
	*leasesFloor
	*readyServer
	stored, record, out, system []byte
}

func newLeasesFloor(dir string) (*leasesFloor, error) {
	messages, err := newFloorPull(dir)
	if err != nil {
		return nil, err
	}
	log, err := vfs.OS{}.Create(filepath.Join(dir, "leases"))
	if err != nil {
		return nil, err
	}
	return &leasesFloor{messages: messages, log: log}, errors.Join(log.Allocate(floorFile), messages.file.Sync())
}

// Call implements h2.Direct.
func (c *leasesConn) Call(r *h2.Request) bool {
	switch r.Path {
	case grpcService + "ReceiveMessage":
		exitOnError(c.receive())
	case grpcService + "AckMessage":
		exitOnError(c.ack(r.Message))
	default:
		return c.readyServer.Call(r)
	}
	return c.conn.RespondAll(r.Stream, c.out)
}

func (c *leasesConn) receive() error {
	const groups = 2 * grpcReceivers // each group receives the same messages, as in grpcReceive
	from, size := c.calls.Add(1)/groups*grpcBatch%(floorPulled-grpcBatch), c.messages.size
	if c.stored == nil {
		c.stored = make([]byte, grpcBatch*size)
	}
	_, err := vfs.ReadLikelyCached(c.messages.file, c.stored, from*size)
	if err != nil {
		return err
	}
	c.out = append(h2.BeginMessage(c.out[:0]), c.sent...) // a status
	h2.EndMessage(c.out, 0)
	for i := range int64(grpcBatch) {
		v := message.View(c.stored[i*size : (i+1)*size])
		if !v.BodyIntact() {
			return errors.New("corrupt message")
		}
		c.encode(v, from+i)
	}
	c.record = binary.LittleEndian.AppendUint64(c.record[:0], uint64(from))
	return c.write()
}

// encode appends a ReceiveMessageResponse with a Message. The field numbers are from definition.proto.
func (c *leasesConn) encode(v message.View, offset int64) {
	var text, part [32]byte
	s := c.system[:0]
	for run := v.Properties(); len(run) > 0; {
		name, value, rest, _ := message.NextProperty(run)
		switch run = rest; string(name) {
		case message.PropTags:
			s = appendField(s, 1, value)
		case message.PropUniqKey:
			s = appendField(s, 3, value)
		}
	}
	s = appendField(s, 4, appendField(appendVarint(part[:0], 1, 1), 2,
		strconv.AppendUint(text[:0], uint64(v.BodyCRC()), 16)))
	s = appendField(s, 7, appendVarint(part[:0], 1, v.BornTime()/1000))
	s = appendField(s, 9, appendVarint(part[:0], 1, v.StoreTime()/1000))
	s = appendField(s, 12, strconv.AppendInt(text[:0], offset, 10))
	s = appendVarint(appendVarint(s, 14, offset), 16, 1)
	c.system = s
	topic, body, at := appendField(part[:0], 2, v.Topic()), v.Body(), len(c.out)
	size := 3 + protowire.SizeBytes(len(topic)) + protowire.SizeBytes(len(s)) + protowire.SizeBytes(len(body))
	b := protowire.AppendVarint(protowire.AppendTag(h2.BeginMessage(c.out), 2, protowire.BytesType), uint64(size))
	c.out = appendField(appendField(appendField(b, 1, topic), 3, s), 4, body)
	h2.EndMessage(c.out, at)
}

// ack echoes each entry of an AckMessageRequest with a status.
func (c *leasesConn) ack(request []byte) error {
	const entries, status = 3, 3
	c.out, c.record = append(h2.BeginMessage(c.out[:0]), c.sent...), c.record[:0]
	for len(request) > 0 {
		field, _, n := protowire.ConsumeTag(request)
		entry, m := protowire.ConsumeBytes(request[max(n, 0):])
		if n < 0 || m < 0 {
			return errors.New("malformed ack")
		}
		request = request[n+m:]
		if field == entries {
			c.record = append(c.record, entry[max(len(entry)-8, 0):]...) // the end of its receipt handle
			c.system = appendField(append(c.system[:0], entry...), status, c.sent[2:])
			c.out = appendField(c.out, 2, c.system)
		}
	}
	h2.EndMessage(c.out, 0)
	return c.write()
}

func (c *leasesConn) write() error {
	n := int64(len(c.record))
	_, err := c.log.WriteAt(c.record, (c.end.Add(n)-n)%(floorFile-leasesRecordMax))
	return err
}

func appendField(dst []byte, field protowire.Number, b []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, field, protowire.BytesType), b)
}

func appendVarint(dst []byte, field protowire.Number, n int64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), uint64(n))
}
