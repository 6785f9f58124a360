// Package derivetest provides fixtures for testing the trail. Log is an in-memory log whose entries
// are encoded as the broker encodes them, and Rows is a Sink that keeps copies of its rows. Log is
// safe for concurrent use; Rows is not.
package derivetest

import (
	"net/netip"
	"slices"
	"strconv"
	"sync"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// Message is a message to append. The Log assigns its queue offset and position.
type Message struct {
	Topic, ID, Tag, Keys string
	Queue                int32
	Body                 []byte
	Properties           []string // name, value pairs in addition to ID, Tag and Keys
	SysFlag              int32
	Retries              int32
	Producer             uint32
	BornMillis           int64
	WaitedMicros         uint32
}

// Log is an in-memory log.
type Log struct {
	mu      sync.Mutex
	first   uint64
	records []entry.Record
	next    map[string]int64 // next offset of each queue
	pos     int64
	term    uint64
	err     error // if set, returned by Read
}

// StoreHost and BornHost are used for all messages.
var (
	StoreHost = netip.MustParseAddrPort("127.0.0.1:10911")
	BornHost  = netip.MustParseAddrPort("10.0.0.7:40123")
)

const recordHeader = 48

// NewLog returns an empty log whose first entry will have index 1.
func NewLog() *Log { return &Log{first: 1, term: 1, next: map[string]int64{}} }

// Command is one command of an entry.
type Command struct {
	Kind entry.Kind
	Body []byte
}

// Define returns the command that defines a producer reference.
func Define(p entry.Producer) Command {
	return Command{entry.KindProducer, entry.AppendProducer(nil, &p)}
}

// Commit returns the command that commits offsets.
func Commit(offsets ...entry.Offset) Command { return Command{entry.KindOffsets, encode(offsets)} }

// Reset returns the command that resets offsets.
func Reset(offsets ...entry.Offset) Command { return Command{entry.KindOffsetReset, encode(offsets)} }

func encode(offsets []entry.Offset) (b []byte) {
	for i := range offsets {
		b = entry.AppendOffset(b, &offsets[i])
	}
	return b
}

// Append encodes one entry and commits it.
func (l *Log) Append(nowMicros int64, commands []Command, messages ...Message) entry.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	var b entry.Builder
	for _, c := range commands {
		b.Command(c.Kind, c.Body)
	}
	payload := b.Start(nil, nowMicros, len(messages))
	base := l.pos + recordHeader
	for i := range messages {
		m := &messages[i]
		b.SetOrigin(payload, i, entry.Origin{ProducerRef: m.Producer, WaitedMicros: m.WaitedMicros})
		at := len(payload)
		payload = message.Append(payload, m.draft())
		key := m.Topic + "\x00" + strconv.Itoa(int(m.Queue))
		message.Place(message.View(payload[at:]), m.Queue, l.next[key], base+int64(at), nowMicros/1000)
		l.next[key]++
	}
	return l.add(payload)
}

func (m *Message) draft() *message.Draft {
	var run []byte
	for _, p := range [][2]string{{message.PropUniqKey, m.ID}, {message.PropTags, m.Tag}, {message.PropKeys, m.Keys}} {
		if p[1] != "" {
			run = message.AppendProperty(run, p[0], p[1])
		}
	}
	for i := 0; i+1 < len(m.Properties); i += 2 {
		run = message.AppendProperty(run, m.Properties[i], m.Properties[i+1])
	}
	return &message.Draft{
		Topic: []byte(m.Topic), Body: m.Body, Properties: run, QueueID: m.Queue, SysFlag: m.SysFlag,
		BornTime: m.BornMillis,
		BornHost: BornHost, StoreHost: StoreHost, ReconsumeTimes: m.Retries,
	}
}

// Raw appends an entry with an arbitrary payload.
func (l *Log) Raw(payload []byte) entry.Record {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.add(payload)
}

func (l *Log) add(payload []byte) entry.Record {
	r := entry.Record{Index: l.first + uint64(len(l.records)), Term: l.term, Pos: l.pos, DataPos: l.pos + recordHeader,
		Data: payload}
	l.records = append(l.records, r)
	l.pos += recordHeader + int64(len(payload)+7)&^7
	return r
}

// Drop removes entries before an index, as retention does.
func (l *Log) Drop(before uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := min(int(before-l.first), len(l.records))
	l.records, l.first = l.records[n:], l.first+uint64(n)
}

// Truncate removes the entries after index and starts a new term. It simulates a crash that loses
// entries that were not synced.
func (l *Log) Truncate(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := int(index - l.first + 1)
	l.pos = l.records[n].Pos
	for i := n; i < len(l.records); i++ {
		b, err := entry.Decode(l.records[i].Data)
		if err != nil {
			continue
		}
		_ = b.Messages(func(_ int, v message.View, _ entry.Origin) error {
			l.next[string(v.Topic())+"\x00"+strconv.Itoa(int(v.QueueID()))]--
			return nil
		})
	}
	l.records = l.records[:n]
	l.term++
}

// Fail makes Read return err until Fail is called with nil.
func (l *Log) Fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
}

// First returns the index of the oldest retained entry.
func (l *Log) First() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.first
}

// Committed returns the index of the newest entry.
func (l *Log) Committed() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.first + uint64(len(l.records)) - 1
}

// Read calls f for the entries starting at index from. As in the broker's log, an entry's data is
// valid only during the call.
func (l *Log) Read(from uint64, maxBytes int, f func(entry.Record) error) (uint64, error) {
	for read := 0; read < maxBytes; {
		l.mu.Lock()
		err, first, n := l.err, l.first, uint64(len(l.records))
		var r entry.Record
		if from >= first && from < first+n {
			r = l.records[from-first]
		}
		l.mu.Unlock()
		switch {
		case err != nil:
			return from, err
		case from < first:
			return from, seglog.ErrCompacted
		case from >= first+n:
			return from, nil
		}
		r.Data = slices.Clone(r.Data)
		err = f(r)
		Overwrite(r.Data)
		if err != nil {
			return from, err
		}
		read += len(r.Data) + recordHeader
		from++
	}
	return from, nil
}
