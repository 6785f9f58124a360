package entry

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/state/message"
)

// Version is the version of the payload format.
const Version = 1

// Sizes in bytes of the payload header, of a command's header and of one message's origin.
const (
	HeaderSize        = 24
	CommandHeaderSize = 8
	OriginSize        = 8
)

// EpochBytes is the length of an epoch, in log positions. A producer ref is defined again in each
// epoch before its first use there.
const EpochBytes = 64 << 20

// Record is one committed raft entry, as read from the log. Data is valid only until the next read.
type Record struct {
	Index, Term uint64
	Pos         int64 // logical position of the record's frame
	DataPos     int64 // logical position of Data[0]
	Data        []byte
}

// Kind is the type of a command.
type Kind uint16

// Command kinds and their bodies. Rare commands use JSON and frequent ones a binary encoding.
const (
	KindProducer    Kind = 1 // Producer, binary
	KindOffsets     Kind = 2 // offset commits, binary: see AppendOffset
	KindTopicPut    Kind = 3 // JSON catalog.Topic
	KindTopicDelete Kind = 4 // topic name
	KindGroupPut    Kind = 5 // JSON catalog.Group
	KindGroupDelete Kind = 6 // group name
	KindOffsetReset Kind = 7 // like KindOffsets, but marks a reset and may move offsets backward
	KindQueueLocks  Kind = 8 // JSON locks.Record

	KindTimerFire   Kind = 9  // binary: see AppendTimerFire
	KindTimerCancel Kind = 10 // binary: see AppendTimerCancel
	KindTxnEnd      Kind = 11 // binary: see AppendTxnEnd
	KindTxnCheck    Kind = 12 // binary: see AppendTxnCheck
	KindPopLease    Kind = 13 // binary: see AppendPopLease
	KindPopAck      Kind = 14 // binary: see AppendPopAcks
	KindPopChange   Kind = 15 // binary: see AppendPopChange
	KindPopRevive   Kind = 16 // binary: see AppendPopRevive
	KindSentBack    Kind = 17 // binary: see AppendSentBack
	KindTimerRepark Kind = 18 // binary: see AppendTimerRepark
	KindSetting     Kind = 19 // JSON catalog.Setting
	KindTimerRewind Kind = 20 // binary: as KindTimerFire, with a count of 0
	KindRegistry    Kind = 21 // binary: see registry.Delta.Commands
	KindArchive     Kind = 22 // binary: see archive.Change.Encode
	KindExpire      Kind = 23 // JSON: the first offsets of queues; superseded by KindDelete
	KindRepeats     Kind = 24 // JSON: see AppendRepeat
	KindDelete      Kind = 25 // JSON Deletion
	KindHoldLite    Kind = 26 // empty; the entry's time is in doubt, and expires no lite topic
)

// Origin records a message's producer and how long before Batch.NowMicros it was received.
type Origin struct {
	ProducerRef  uint32
	WaitedMicros uint32
}

// Batch is a decoded payload. It aliases the encoded bytes.
type Batch struct {
	NowMicros    int64
	MessageCount int
	commandCount int
	commands     []byte
	origins      []byte
	messages     []byte
	messagesAt   int
}

// ErrFormat is wrapped by the errors for malformed payloads and commands.
var ErrFormat = errors.New("entry: malformed payload")

// Decode splits a payload into its sections without copying. An empty payload yields an empty batch.
func Decode(data []byte) (Batch, error) {
	if len(data) == 0 {
		return Batch{}, nil
	}
	if len(data) < HeaderSize || data[0] != Version {
		return Batch{}, fmt.Errorf("%w: unsupported version %d or incomplete header (%d bytes)", ErrFormat, data[0], len(data))
	}
	le := binary.LittleEndian
	b := Batch{
		NowMicros:    int64(le.Uint64(data[8:])),
		MessageCount: int(le.Uint32(data[16:])),
		commandCount: int(le.Uint16(data[2:])),
	}
	commands, origins := uint64(le.Uint32(data[4:])), uint64(le.Uint32(data[20:]))
	if HeaderSize+commands+origins > uint64(len(data)) || origins != uint64(b.MessageCount)*OriginSize {
		return Batch{}, fmt.Errorf("%w: invalid section lengths: %d bytes of commands and %d of origins in a payload of %d",
			ErrFormat, commands, origins,
			len(data))
	}
	b.commands = data[HeaderSize : HeaderSize+commands]
	b.origins = data[HeaderSize+commands : HeaderSize+commands+origins]
	b.messagesAt = int(HeaderSize + commands + origins)
	b.messages = data[b.messagesAt:]
	return b, nil
}

// Commands calls f for each command in order and stops at the first error.
func (b *Batch) Commands(f func(Kind, []byte) error) error {
	rest := b.commands
	for i := 0; i < b.commandCount; i++ {
		if len(rest) < 8 {
			return fmt.Errorf("%w: command %d of %d is truncated", ErrFormat, i, b.commandCount)
		}
		n := uint64(binary.LittleEndian.Uint32(rest[4:]))
		if 8+n > uint64(len(rest)) {
			return fmt.Errorf("%w: command %d has %d bytes, but only %d remain", ErrFormat, i, n, len(rest)-8)
		}
		if err := f(Kind(binary.LittleEndian.Uint16(rest)), rest[8:8+n]); err != nil {
			return err
		}
		rest = rest[8+n:]
	}
	return nil
}

// Messages calls f for each message in order, with its byte offset in the payload and its origin.
// It stops at the first error.
func (b *Batch) Messages(f func(at int, v message.View, o Origin) error) error {
	rest, at := b.messages, b.messagesAt
	for i := 0; i < b.MessageCount; i++ {
		v, err := message.Parse(rest)
		if err != nil {
			return fmt.Errorf("entry: message %d of %d: %w", i+1, b.MessageCount, err)
		}
		o := b.origins[i*OriginSize:]
		if err := f(at, v, Origin{binary.LittleEndian.Uint32(o), binary.LittleEndian.Uint32(o[4:])}); err != nil {
			return err
		}
		rest, at = rest[len(v):], at+len(v)
	}
	return nil
}

// ResendProducer is the producer group that resends the messages that a promotion has left out.
const ResendProducer = "contrail-site-lost"

// MigrationProducer is the producer group that copies scheduled messages, retries and dead letters from Apache RocketMQ.
const MigrationProducer = "contrail-migrate"
