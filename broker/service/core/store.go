package core

import (
	"context"
	"encoding/json"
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

// Store is the broker group's log and tables, as every area of the service reads and changes them.
type Store struct {
	Opts Options
	// The shard and its parts. A snapshot changes what the parts hold; none is replaced while the shard runs.
	Shard      *shard.Shard
	Catalog    *catalog.State
	Index      *queue.Index
	Offsets    *offset.Table
	Deliveries *delivery.Table
	Timers     *timer.Table
	Txn        *txn.Table
	Locks      *locks.Table

	More      []byte // properties that every stored message gets
	MoreNames []string
	Filters   Filters

	Histograms Histograms

	// What was handed out, and to whom.
	Out        OutCounters
	MessageOut atomic.Int64
	BytesOut   atomic.Int64
	Missed     atomic.Int64 // looks that found no message

	LongestRead atomic.Int64 // ns, of one pull
	LastPulls   LastPulls

	Stop    chan struct{}  // closed when the service ends
	Workers sync.WaitGroup // goroutines that end then
	members atomic.Pointer[Membership]
}

// NewStore has no shard yet: see Opened.
func NewStore(o Options) *Store {
	s := &Store{Opts: o, Stop: make(chan struct{})}
	s.Histograms.init()
	s.always(message.PropCluster, o.Cluster)
	s.always(message.PropMsgRegion, "DefaultRegion")
	s.always(message.PropTraceOn, "true")
	return s
}

// Delivered counts and tells what an answer hands out.
func (s *Store) Delivered(d *Delivery) {
	s.Peeked(d.Messages, d.Bytes)
	if d.Messages > 0 {
		s.Out.add(d.Topic, d.Group, d.Messages, d.Bytes)
	}
	if s.Opts.Delivered != nil {
		s.Opts.Delivered(*d) // a pointer would move d to the heap
	}
}

// Peeked counts what is handed out to nobody's group.
func (s *Store) Peeked(messages, bytes int) {
	s.MessageOut.Add(int64(messages))
	s.BytesOut.Add(int64(bytes))
}

// ReadTook notes how long a pull read messages.
func (s *Store) ReadTook(d time.Duration) {
	for {
		longest := s.LongestRead.Load()
		if int64(d) <= longest || s.LongestRead.CompareAndSwap(longest, int64(d)) {
			return
		}
	}
}

// always gives every stored message a property.
func (s *Store) always(name, value string) {
	s.More, s.MoreNames = message.AppendProperty(s.More, name, value), append(s.MoreNames, name)
}

// Opened takes the shard's parts.
func (s *Store) Opened(from *shard.Shard) {
	s.Shard, s.Catalog, s.Index, s.Offsets = from, from.Catalog(), from.Index(), from.Offsets()
	s.Deliveries, s.Timers, s.Txn, s.Locks = from.Deliveries(), from.Timers(), from.Txn(), from.Locks()
}

// Event records an event for the console.
func (s *Store) Event(e journal.Event) {
	if s.Opts.Happened != nil {
		s.Opts.Happened(e)
	}
}

// Do has a command applied.
func (s *Store) Do(ctx context.Context, kind entry.Kind, v any) *Error {
	body, err := json.Marshal(v)
	if err != nil {
		return &Error{Code: CodeSystemError, Text: "not encodable", Cause: err}
	}
	return s.Refuse(s.Shard.Do(ctx, kind, body))
}
