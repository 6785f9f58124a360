package shard

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"unsafe"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
)

// Size limits.
const (
	EntryBytes   = 1 << 20  // approximate maximum size of the messages in one entry
	maxInflight  = 8        // entries proposed but not yet applied
	maxCommands  = 1000     // commands per entry
	CommandMax   = 1 << 20  // maximum size of one command, and roughly of all commands in an entry
	maxOffsets   = 2000     // offset commits per entry
	maxPeerBytes = 64 << 20 // bytes of queued messages from peers; the excess is dropped
)

// Errors with which a Batch or a command can fail.
var (
	ErrBusy      = errors.New("too many writes are pending")
	ErrNoMemory  = fmt.Errorf("%w: the node is short of memory", ErrBusy)
	ErrNoSpace   = errors.New("no space left for the log")
	ErrBehind    = errors.New("too many segment indexes are waiting to be written; see the broker's log")
	ErrGone      = errors.New("topic was deleted while the write was pending")
	ErrTooLarge  = errors.New("exceeds the maximum log entry size")
	ErrNotLeader = errors.New("this replica is not the leader of the broker group")
	ErrUncertain = errors.New("leader changed or stopped during the write; it may or may not have been stored")
	ErrStopped   = errors.New("the broker is stopping")
)

// Producer is one producer group on one connection. Only the loop uses its unexported fields.
type Producer struct {
	entry.Producer
	definedIn uint64 // segment that holds the latest definition of its reference number
	term      uint64 // term of that definition, which may be lost if the leader steps down
	formed    uint64 // value of proposer.formed for the entry with that definition
}

// Batch is a set of messages that are stored and completed together. After Submit, the shard owns
// it until it calls Done.
type Batch struct {
	Buf      []byte // messages, encoded with message.Append
	Items    []Item
	Proposal *Proposal // optional precondition and commands
	Err      error     // the result; set before Done is called
	Done     func(*Batch)
	Retries  bool      // consumers sent all of these messages for a retry, so they may use the disk reserve
	Overhead int       // bytes that the submitter holds until Done, apart from Buf and Items
	counted  int       // bytes that Submit added to memory.Limits.Writes
	later    *[]func() // set when the batch completes as part of an entry; cleared by Submit

	// Only for Deduplicate.
	Half      int64             // position of the half message that the batch decides, or 0
	Originals map[int]*Original // by the index of each item that was left out; the submitter must clear it before reuse
	repeats   int               // length of the entry.KindRepeats body at the end of Buf
	term      uint64            // the check holds only in this term
}

// Memory returns the bytes that b holds until it completes, including the copy of its messages in a log entry.
func (b *Batch) Memory() int {
	return batchOverhead + cap(b.Buf) + len(b.Buf) + cap(b.Items)*int(unsafe.Sizeof(Item{})) + b.Overhead
}

// batchOverhead approximates the fixed memory of a batch, with its callbacks and its proposal.
const batchOverhead = 1 << 10

// Later calls f after all batches of the same entry have completed. It may only be called from Done.
func (b *Batch) Later(f func()) {
	if b.later == nil {
		f()
		return
	}
	*b.later = append(*b.later, f)
}

// Item is one message of a batch.
type Item struct {
	From, To       int // byte range in Batch.Buf
	Queue          *queue.Queue
	Lite           string // lite topic name; if set, Queue only identifies the parent topic
	Producer       *Producer
	Dedup          *catalog.Topic // the destination, if it deduplicates
	ReceivedMicros int64
	Due            int64 // due time of a parked message in Unix milliseconds, or 0; the shard may raise it
	DueAt          int   // offset of the due time's digits in the message; set by Put
	Offset         int64 // queue offset, assigned by the shard
	Position       int64 // log position, assigned by the shard
	Gone           bool  // set by the shard if the message was not stored: its topic was deleted, or it has an original
	next           int32
	bytes          []byte
}

// Put appends a message to the batch. If it.Due is set, the due time must be the message's last property.
func (b *Batch) Put(it Item, d *message.Draft) {
	b.Items = append(b.Items, it)
	b.encode(&b.Items[len(b.Items)-1], d)
}

// encode appends d to Buf and records its location in the item.
func (b *Batch) encode(it *Item, d *message.Draft) {
	it.From = len(b.Buf)
	b.Buf = message.Append(b.Buf, d)
	it.To = len(b.Buf)
	if it.Due != 0 {
		it.DueAt = it.To - it.From - timer.DueDigits - 1 // the digits are followed by the property separator
	}
}

type command struct {
	kind   entry.Kind
	body   []byte
	done   chan error
	freeze FreezeChange // if the command is one
	from   *Members     // for a membership change, the members that it expects; nil for any
	// bodyAt, if set, replaces body once the position of the entry is known; see UpdateSetting.
	bodyAt func(position int64) []byte
}

// inbox holds the work that other goroutines pass to the loop.
type inbox struct {
	mu            sync.Mutex
	batches       []*Batch
	proposals     []*Batch
	memory        *memory.Limits
	commands      []command
	messages      []*pb.Message
	peerMessages  []peerMessage
	readers       []func(error)
	damage        error // log corruption reported by a reader or the scrubber
	openProposals int   // guarded proposals that have not completed
	peerBytes     int   // total size of messages and peerMessages
	dropped       int   // messages from peers dropped because the inbox was full or closed
	closed        bool
	wake          chan struct{}
}

// Submit queues b to be stored. b.Done is called exactly once, possibly before Submit returns.
func (s *intake) Submit(b *Batch) {
	b.later = nil
	in := &s.inbox
	in.mu.Lock()
	switch {
	case in.closed:
		b.Err = ErrStopped
	case s.full.Load():
		b.Err = ErrNoSpace
	case b.Proposal == nil && !in.memory.Heap.Admit():
		b.Err = ErrNoMemory
	// Leases and acks carry no messages, so consumers keep working while sends are rejected.
	case len(b.Buf) > 0 && !in.memory.Writes.Admit() || b.Proposal != nil && in.openProposals >= maxProposals:
		b.Err = ErrBusy
	default:
		b.counted = b.Memory()
		in.memory.Writes.Add(b.counted)
		list := &in.batches
		if b.Proposal != nil {
			list = &in.proposals
			in.openProposals++
		}
		*list = append(*list, b)
		first := len(*list) == 1
		in.mu.Unlock()
		if first {
			in.notify()
		}
		return
	}
	in.mu.Unlock()
	b.Done(b)
}

func (in *inbox) notify() {
	select {
	case in.wake <- struct{}{}:
	default:
	}
}

// Do proposes a command and waits until it is applied.
func (s *Shard) Do(ctx context.Context, kind entry.Kind, body []byte) error {
	if len(body) > CommandMax {
		return fmt.Errorf("command of %d bytes (limit %d): %w", len(body), CommandMax, ErrTooLarge)
	}
	return s.do(ctx, command{kind: kind, body: body, done: make(chan error, 1)})
}

func (s *Shard) do(ctx context.Context, c command) error {
	return s.inbox.enqueueAndWait(ctx, c.done, func(in *inbox) error {
		if len(in.commands) >= MaxQueuedItems {
			return ErrBusy
		}
		s.guarded.noteCommand(c)
		in.commands = append(in.commands, c)
		return nil
	})
}

// enqueueAndWait calls add with the inbox locked, wakes the loop, and waits for a result on done. It
// returns immediately if the inbox is closed or add fails.
func (in *inbox) enqueueAndWait(ctx context.Context, done <-chan error, add func(*inbox) error) error {
	if err := in.enqueue(add); err != nil {
		return err
	}
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (in *inbox) enqueue(add func(*inbox) error) error {
	err := ErrStopped
	in.mu.Lock()
	if !in.closed {
		err = add(in)
	}
	in.mu.Unlock()
	if err == nil {
		in.notify()
	}
	return err
}

// NoteOffset records a consumer's offset commit in memory. It is proposed shortly afterwards,
// batched with others.
func (s *Shard) NoteOffset(o *entry.Offset) {
	if s.offsets.Stage(o) {
		s.offsetStaged(o.Group)
	}
}

// RetagOffset is like NoteOffset for a change of only the offset's client (see offset.Table.Retag).
func (s *Shard) RetagOffset(k offset.Key, from, to string) {
	if s.offsets.Retag(k, from, to) {
		s.offsetStaged(k.Group)
	}
}

func (s *Shard) offsetStaged(group string) {
	s.changed.Groups.Add(group)
	if !s.proposer.offsetsDue.Swap(true) {
		s.inbox.notify()
	}
}

// drain moves the contents of the inbox to the loop's own queues.
func (s *pipeline) drain(in *inbox) {
	in.mu.Lock()
	s.pending = append(s.pending, in.batches...)
	clear(in.batches)
	in.batches = in.batches[:0]
	s.proposals.add(in.proposals)
	clear(in.proposals)
	in.proposals = in.proposals[:0]
	for _, c := range in.commands {
		if c.kind == kindMembers {
			s.changes = append(s.changes, c)
		} else {
			s.commands = append(s.commands, c)
		}
	}
	clear(in.commands)
	in.commands = in.commands[:0]
	s.messages = append(s.messages, in.messages...)
	clear(in.messages)
	in.messages = in.messages[:0]
	s.peerMessages = append(s.peerMessages, in.peerMessages...)
	clear(in.peerMessages)
	in.peerMessages, in.peerBytes = in.peerMessages[:0], 0
	s.readers = append(s.readers, in.readers...)
	clear(in.readers)
	in.readers = in.readers[:0]
	// The inbox may be drained several times in a turn. Keep an earlier report until turn has handled it.
	if in.damage != nil {
		s.damage, in.damage = in.damage, nil
	}
	in.mu.Unlock()
}

func (s *intake) releaseBatch(b *Batch) {
	s.inbox.memory.Writes.Add(-b.counted)
	if b.Proposal != nil {
		s.inbox.mu.Lock()
		s.inbox.openProposals--
		s.inbox.mu.Unlock()
	}
}
