package core

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/delivery"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/state/timer"
	"github.com/contrailmq/contrail/broker/state/txn"
	"github.com/contrailmq/contrail/broker/storage/journal"
)

// Store holds a broker group's log and tables. All parts of the service share it.
type Store struct {
	Opts Options
	// The shard and its tables. Installing a snapshot changes the contents of the tables, but these
	// pointers stay valid.
	Shard      *shard.Shard
	Catalog    *catalog.State
	Index      *queue.Index
	Offsets    *offset.Table
	Deliveries *delivery.Table
	Timers     *timer.Table
	Txn        *txn.Table
	Locks      *locks.Table

	// Changes is shared with the shard. The service adds the changes that are not in the log: those of a group's
	// consumers, and of what they read.
	Changes shard.Changes

	DefaultProperties    []byte // encoded properties added to every stored message
	DefaultPropertyNames []string
	Filters              Filters

	Histograms Histograms

	// Delivery statistics.
	Out        OutCounters
	MessageOut atomic.Int64
	BytesOut   atomic.Int64
	Missed     atomic.Int64 // reads that found no message

	LongestRead atomic.Int64 // longest read by one pull, in ns
	LastPulls   LastPulls
	lost        lostReads

	Stop     chan struct{}  // closed when the service stops
	Workers  sync.WaitGroup // goroutines that exit when Stop is closed
	members  atomic.Pointer[Membership]
	attached atomic.Bool
}

// NewStore returns a Store without a shard. Call Attach before using it.
func NewStore(o Options) *Store {
	o.Memory = o.Memory.OrDefault()
	s := &Store{Opts: o, Stop: make(chan struct{})}
	s.Histograms.init()
	s.addDefaultProperty(message.PropCluster, o.Cluster)
	s.addDefaultProperty(message.PropMsgRegion, "DefaultRegion")
	s.addDefaultProperty(message.PropTraceOn, "true")
	return s
}

// Delivered counts a delivery and passes it to Options.Delivered.
func (s *Store) Delivered(d *Delivery) {
	s.Peeked(d.Messages, d.Bytes)
	s.Changes.Groups.Add(d.Group)
	if d.Messages > 0 {
		s.Out.add(d.Topic, d.Group, d.Messages, d.Bytes)
	}
	if s.Opts.Delivered != nil {
		s.Opts.Delivered(*d) // passing the pointer would make d escape to the heap
	}
}

// Peeked adds to the outgoing totals without attributing the messages to a consumer group.
func (s *Store) Peeked(messages, bytes int) {
	s.MessageOut.Add(int64(messages))
	s.BytesOut.Add(int64(bytes))
}

// ObserveRead records how long a pull spent reading, keeping the maximum in LongestRead.
func (s *Store) ObserveRead(d time.Duration) {
	for {
		longest := s.LongestRead.Load()
		if int64(d) <= longest || s.LongestRead.CompareAndSwap(longest, int64(d)) {
			return
		}
	}
}

// addDefaultProperty adds a property to those that every stored message gets.
func (s *Store) addDefaultProperty(name, value string) {
	s.DefaultProperties, s.DefaultPropertyNames = message.AppendProperty(s.DefaultProperties, name, value), append(s.DefaultPropertyNames, name)
}

// Attach attaches an open shard and its tables to s.
func (s *Store) Attach(from *shard.Shard) {
	s.Shard, s.Catalog, s.Index, s.Offsets = from, from.Catalog(), from.Index(), from.Offsets()
	s.Deliveries, s.Timers, s.Txn, s.Locks = from.Deliveries(), from.Timers(), from.Txn(), from.Locks()
	s.attached.Store(true)
}

// Attached reports whether Attach has been called. The shard's goroutines can call the service before that.
func (s *Store) Attached() bool { return s.attached.Load() }

// Await submits a batch, and waits for its result. The caller may read b afterwards, unless the error is shard.ErrUncertain.
func (s *Store) Await(ctx context.Context, b *shard.Batch) error {
	result := make(chan error, 1)
	b.Done = func(b *shard.Batch) { result <- b.Err }
	s.Shard.Submit(b)
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return errors.Join(shard.ErrUncertain, ctx.Err())
	}
}

// Event records an event for the console.
func (s *Store) Event(e journal.Event) {
	if s.Opts.OnEvent != nil {
		s.Opts.OnEvent(e)
	}
}

// Do proposes a command with the JSON encoding of v as its body, and waits until it is applied.
func (s *Store) Do(ctx context.Context, kind entry.Kind, v any) *Error {
	body, err := json.Marshal(v)
	if err != nil {
		return &Error{Code: CodeSystemError, Text: "cannot encode the command", Cause: err}
	}
	return s.Reject(s.Shard.Do(ctx, kind, body))
}
