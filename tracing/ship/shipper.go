package ship

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/derive"
	"github.com/contrailmq/contrail/tracing/recent"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Log is the read interface of the replicated log.
type Log interface {
	First() uint64     // index of the oldest retained entry
	Committed() uint64 // index of the newest committed entry
	// Read calls f for the entries starting at index from, until about maxBytes have been read. It
	// returns seglog.ErrCompacted if that entry has been deleted.
	Read(from uint64, maxBytes int, f func(entry.Record) error) (next uint64, err error)
}

// Options configures a Shipper.
type Options struct {
	Log     Log
	Journal *journal.Log // optional
	Store   trail.Writer
	// Tee, if set, also receives every row, possibly more than once. Wrap it with Shared if several
	// shippers use it.
	Tee    trail.Sink
	FS     vfs.FS
	Dir    string // directory for the checkpoint and state files
	Broker string // name of the broker group
	Node   string // name of this node

	// Leads reports whether this replica leads its broker group. Only the leader ships the log. A
	// stale result wastes work but never loses or duplicates a row. If Leads is nil, the group has
	// a single replica and progress is kept in the local checkpoint instead of the store.
	Leads func() bool
	// Group distinguishes logs that have the same broker group name. A re-created broker group has
	// a new value.
	Group string
	// LedBy returns the node that led in a term, or "" if that is unknown. If LedBy is nil, Node is used.
	LedBy func(term uint64) string

	IDs derive.IDIndex // nil if business IDs are not indexed

	// Inherited is the part of the log that another site has written.
	Inherited Inherited

	// Restarted reports whether an earlier process may have shipped the log or the journal. A missing checkpoint is then
	// rebuilt from the store, as a damaged one always is.
	Restarted bool

	// Rebuilds reports that the store starts empty with each process. Without a checkpoint, shipping starts with the oldest records.
	Rebuilds bool
	// Peer is the other replica of the trail, which has a shipper of its own on this node; nil if there is none.
	Peer *Peer
	// Release is called when this shipper no longer needs the journal records before seq. If Release is nil, the
	// shipper deletes them from the journal itself.
	Release func(seq uint64)

	// A block is written when it has BlockRows rows (default 200,000) or BlockBytes bytes (default
	// 64 MiB), or when its first row is Linger old (default 700 ms).
	BlockRows  int
	BlockBytes int
	Linger     time.Duration
	// Hold, if set, returns how long a block of some size may wait when that is longer than Linger. Use it only if
	// queries call Flush or Recent first. Its result may change at any time.
	Hold              func(bytes int) time.Duration
	HeldPoll          time.Duration // if set, replaces Poll while rows are held and traffic is light
	EntryTimesTimeout time.Duration // how long an entry waits for its times in the journal; default 400 ms
	Poll              time.Duration // how often the log and journal are polled; default 50 ms
	Logger            *slog.Logger

	// Recent limits the written rows that stay in memory for queries. If it is zero, or the store's blocks are not a recent.Block,
	// Shipper.Recent always fails.
	Recent recent.Limits
	// Reload, if set, returns the stored rows from a time on, or from a later time that it also returns. The shipper then keeps them in
	// memory too. Set it only if no other shipper writes to the store.
	Reload func(ctx context.Context, fromMicros int64, maxBytes int) (recent.Block, int64, error)

	// Shipped, if set, is called for each block that was written or abandoned. The tries argument
	// counts the write attempts, and err says why the block was abandoned.
	Shipped func(began time.Time, rows, bytes, tries int, err error)
}

func (o Options) withDefaults() (Options, error) {
	if o.BlockRows == 0 {
		o.BlockRows = 200_000
	}
	if o.BlockBytes == 0 {
		o.BlockBytes = 64 << 20
	}
	for d, v := range map[*time.Duration]time.Duration{&o.Linger: 700 * time.Millisecond,
		&o.EntryTimesTimeout: 400 * time.Millisecond, &o.Poll: 50 * time.Millisecond} {
		if *d == 0 {
			*d = v
		}
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if _, shared := o.Tee.(*sharedSink); o.Leads != nil && o.Tee != nil && !shared {
		o.Tee = Shared(o.Tee)
	}
	if o.Log == nil || o.Store == nil || o.FS == nil || o.Dir == "" || o.Node == "" || o.Broker == "" {
		return o, errors.New("ship: Log, Store, FS, Dir, Node and Broker are required")
	}
	return o, nil
}

// Shipper ships one broker group's log and delivery journal from this node to one store.
type Shipper struct {
	o     Options
	id    string // see recent.Shipper
	part  part
	saved checkpoint // progress; written to disk by save
	d     *derive.Deriver
	block trail.Block
	sink  countingSink

	// The current block.
	at              boundary // its end so far
	began           time.Time
	tries           int              // write attempts
	took            [2]time.Duration // durations of the last two successful writes
	wrote           time.Time        // when the last write finished
	burst           burst
	holes           []trail.Shipped
	reader          *journal.Reader
	times           timesQueue
	credit          uint64      // lost entries already counted in NotRecorded; subtracted when their messages are counted
	journalAt       uint64      // the reader's position; behind at.JournalNext while it rereads entry times
	redoing         *boundary   // end of the block being rebuilt after a restart or takeover
	state           *savedState // deriver state to write with the next checkpoint, if any
	stateDue        time.Time
	stateSize       int
	smallStateBytes int
	lastIdleSave    time.Time
	lastWarning     time.Time // when a failure was last logged
	idlePolls       int       // consecutive polls that found nothing
	dirty           bool      // saved has changed since it was written

	flushTo   atomic.Int64  // latest time requested by Flush, in microseconds; see flushTarget
	wake      chan struct{} // signaled by Flush
	busyUntil atomic.Int64  // in microseconds; see FlushForQuery
	held      atomic.Int64  // rows up to this time, in microseconds, are stored or only waiting for a Flush

	recent   *recent.Buffer // nil until shipping has started, and if Options.Recent is unused
	reloaded bool
	requests chan snapshotRequest // from Recent
	waiting  []snapshotRequest    // received, but the block does not reach their time yet

	logShipping logShipping // used by partJournal
	leadership  leadership  // used by partLog

	created time.Time // lag is measured from here until the shipped position is known

	mu struct {
		sync.Mutex
		status  trail.Status
		next    uint64        // index of the next entry to ship; 0 if this part ships none
		changed chan struct{} // closed and replaced on every status update
	}
}

// New returns a Shipper. It reads nothing until Run is called.
func New(o Options) (*Shipper, error) {
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	if o.Leads != nil {
		return newPart(o, partJournal), nil
	}
	return newPart(o, partAll), nil
}

func newPart(o Options, p part) *Shipper {
	s := &Shipper{o: o, id: newIncarnation(), part: p, block: o.Store.NewBlock(), smallStateBytes: smallStateBytes, created: time.Now(),
		wake: make(chan struct{}, 1), requests: make(chan snapshotRequest, maxRequests)}
	s.sink = countingSink{to: s.block, tee: o.Tee}
	s.mu.changed = make(chan struct{})
	return s
}

// Run ships until ctx is done and then returns ctx's error. Any other error means that it could not
// resume from its checkpoint, and that shipping has stopped.
func (s *Shipper) Run(ctx context.Context) error {
	defer s.rejectRequests()
	defer s.closeReader() // also if start fails, because the caller may retry many times
	if err := s.start(ctx); err != nil {
		return err
	}
	defer s.stop()
	s.startRecent()
	if s.part == partJournal {
		ctx, cancel := context.WithCancel(ctx)
		s.logShipping.retainFrom(0)
		var ended sync.WaitGroup
		seed := s.saved.Done
		ended.Go(func() { s.shipWhileLeading(ctx, seed) })
		defer func() { cancel(); ended.Wait() }()
	}
	return s.loop(ctx)
}

// loop reads and writes blocks until ctx is done or the replica steps down.
func (s *Shipper) loop(ctx context.Context) error {
	for ctx.Err() == nil && !s.steppedDown() {
		before := s.derived()
		more, err := s.poll(ctx)
		if err != nil {
			return err
		}
		if !s.empty() {
			s.idlePolls = 0
		}
		if !more {
			_ = s.waitForPoll(ctx, s.derived()-before)
		}
	}
	if ctx.Err() == nil && s.heldLong() {
		return s.observed(func() error { return s.ship(ctx) })
	}
	return ctx.Err()
}

// derived returns the number of rows that were written or are in the current block.
func (s *Shipper) derived() uint64 { return s.saved.Rows + uint64(s.block.Rows()) }

// heldLong reports whether a leader that has stepped down should still write its block. Its successor would derive the same rows, but
// without the entry times in this node's journal. If this write comes first, the successor takes over again.
func (s *Shipper) heldLong() bool {
	return !s.empty() && s.hold() > maxFlushLag && time.Since(s.began) > maxFlushLag
}

func (s *Shipper) closeReader() {
	if s.reader != nil {
		s.reader.Close()
	}
}

// stop saves any progress that is not in the checkpoint file yet.
func (s *Shipper) stop() {
	if s.saved.Intent == nil && s.dirty && s.part != partLog {
		if err := s.save(); err != nil {
			s.o.Logger.Warn("cannot save the checkpoint; the last block will be shipped again after a restart", "err", err)
		}
	}
}

// poll reads both sources once and writes the block if it is due. It reports whether more can be
// read immediately.
func (s *Shipper) poll(ctx context.Context) (more bool, err error) {
	s.receiveRequests()
	now := time.Now()
	drained, more, err := s.gather(now)
	if err != nil {
		s.failed(err)
		s.rejectRequests()
		return false, s.pause(ctx, retryDelay)
	}
	s.updateHeld(drained, now)
	s.serveRequests(drained, now)
	switch {
	case s.due(drained, now):
		if err := s.observed(func() error { return s.ship(ctx) }); err != nil {
			return false, err
		}
		s.shipped(drained, now)
		if drained {
			s.reloadOnce(ctx)
		}
	case drained && s.empty():
		return more, s.idle(ctx, now)
	}
	return more, nil
}

// retryDelay is the delay after a failure to read the sources or to take over the log.
const retryDelay = time.Second

// empty reports whether the current block has no rows and no holes.
func (s *Shipper) empty() bool { return s.block.Rows() == 0 && len(s.holes) == 0 }

// maxHeldBytes is the size at which a block is written even if it could be held longer. A node has
// one block per broker group.
const maxHeldBytes = 32 << 20

// due reports whether the current block should be written. drained is the result of gather, and pollStart is when the
// current poll started.
func (s *Shipper) due(drained bool, pollStart time.Time) bool {
	if s.empty() {
		return false
	}
	return s.full() || s.block.Bytes() >= maxHeldBytes || time.Since(s.began) >= s.linger() || s.flushDue(drained, pollStart)
}

// The cost of a write hardly depends on its size, so a store that is slow, because it serves hundreds of broker groups
// or is merging parts, should get fewer and larger blocks. A block therefore collects rows for at least lingerWrites
// times the duration of the faster of the last two writes. That product is capped at maxLinger.
const (
	lingerWrites = 4
	maxLinger    = 10 * time.Second
)

func (s *Shipper) linger() time.Duration { return max(s.o.Linger, s.hold(), s.pace()) }

func (s *Shipper) pace() time.Duration { return min(lingerWrites*min(s.took[0], s.took[1]), maxLinger) }

func (s *Shipper) hold() time.Duration {
	if s.o.Hold == nil || s.recent != nil && s.isFirstBlock() {
		return 0
	}
	return s.o.Hold(s.block.Bytes())
}

// Status returns the progress of shipping. The caller fills in the fields that describe the store.
func (s *Shipper) Status() trail.Status {
	s.mu.Lock()
	st, next := s.mu.status, s.mu.next
	s.mu.Unlock()
	if committed := s.o.Log.Committed(); next > 0 && committed >= next {
		st.LagEntries = committed + 1 - next
	}
	st.LagMicros = s.lag(&st)
	if s.o.Leads != nil && s.leadership.parent == nil {
		s.logShipping.mergeStatus(&st, s.o.Leads())
	}
	return st
}

// lag returns how far shipping is behind, in microseconds, not counting rows that are only waiting for a
// Flush. If the shipped position is still unknown, it measures from the creation of this part.
func (s *Shipper) lag(st *trail.Status) int64 {
	since := max(st.ShippedToMicros, s.held.Load())
	if since == 0 {
		since = s.created.UnixMicro()
	}
	return max(0, time.Now().UnixMicro()-since)
}

// Await blocks until everything recorded up to the given time, in microseconds, is in the store, or
// until ctx is done.
func (s *Shipper) Await(ctx context.Context, micros int64) error {
	for {
		s.mu.Lock()
		changed := s.mu.changed
		s.mu.Unlock()
		if s.Status().ShippedToMicros >= micros {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("ship: the trail is complete only up to %s: %w",
				time.UnixMicro(s.Status().ShippedToMicros).UTC().Format(time.RFC3339Nano), ctx.Err())
		}
	}
}

// update changes the status and wakes the callers of Await.
func (s *Shipper) update(f func(*trail.Status)) {
	s.mu.Lock()
	f(&s.mu.status)
	close(s.mu.changed)
	s.mu.changed = make(chan struct{})
	s.mu.Unlock()
	if s.part == partLog { // callers of Await wait on the parent
		s.leadership.parent.update(func(*trail.Status) {})
	}
}

// warnInterval limits how often a persistent failure is logged.
const warnInterval = time.Minute

func (s *Shipper) failed(err error) {
	s.held.Store(0)
	why := trail.ErrorText(err)
	started := s.created
	if s.part == partLog {
		started = s.leadership.parent.created
	}
	if now := time.Now(); !trail.Expected(err, started) && now.Sub(s.lastWarning) >= warnInterval {
		s.lastWarning = now
		s.o.Logger.Warn("cannot ship the trail; retrying", "err", why)
	}
	s.update(func(st *trail.Status) { st.LastError, st.LastErrorMicros = why, time.Now().UnixMicro() })
}

// shipped publishes the progress after a block was written. The drained argument says that the
// block has everything recorded before the poll started.
func (s *Shipper) shipped(drained bool, pollStart time.Time) {
	s.publish(s.through(drained, pollStart))
}

// through returns the time up to which the trail is complete once the current block is written.
func (s *Shipper) through(drained bool, pollStart time.Time) int64 {
	if drained {
		return pollStart.UnixMicro() - 1 // more may have been recorded in the same microsecond
	}
	through := s.at.LogMicros - 1 // the next entry may have the same time
	if s.part == partJournal {
		through = pollStart.UnixMicro()
	}
	if s.part != partLog && s.o.Journal != nil && s.at.JournalNext < s.o.Journal.Flushed() {
		through = min(through, s.at.JournalMicros)
	}
	return through
}

// idle publishes that the shipper has caught up, and saves its position.
func (s *Shipper) idle(ctx context.Context, pollStart time.Time) error {
	s.publish(pollStart.UnixMicro() - 1)
	if s.part == partLog {
		return s.advanceIdleLog(ctx)
	}
	if err := s.saveIdle(); err != nil {
		s.failed(err)
	}
	return nil
}

func (s *Shipper) publish(through int64) {
	next := s.saved.Done.LogNext
	if next == 0 && s.part == partLog { // the newest cut is not known yet
		next = s.leadership.since + 1
	}
	s.update(func(st *trail.Status) {
		st.ShippedToMicros = max(st.ShippedToMicros, through)
		st.RowsShipped, st.RowsNotRecorded = s.saved.Rows, s.saved.NotRecorded
		if s.part != partJournal {
			s.mu.next = next
		}
	})
}

func newIncarnation() string {
	return rand.Text()[:12]
}

// countingSink counts rows by source and passes them to the block and the tee.
type countingSink struct {
	to           trail.Sink
	tee          trail.Sink
	log, journal uint64
	inEntry      bool // the rows come from a log entry
	messages     int  // messages in the current entry
	resent       bool // one of them is from entry.ResendProducer
}

func (c *countingSink) Message(m *trail.StoredMessage) {
	c.log++
	c.messages++
	c.resent = c.resent || m.ProducerGroup == entry.ResendProducer
	c.to.Message(m)
	if c.tee != nil {
		c.tee.Message(m)
	}
}

func (c *countingSink) Settlement(r *trail.StoredSettlement) {
	c.log++
	c.to.Settlement(r)
	if c.tee != nil {
		c.tee.Settlement(r)
	}
}

func (c *countingSink) Step(r *trail.StoredStep) {
	c.log++
	c.to.Step(r)
	if c.tee != nil {
		c.tee.Step(r)
	}
}

func (c *countingSink) Delivery(r *trail.StoredDelivery) {
	c.journal++
	c.to.Delivery(r)
	if c.tee != nil {
		c.tee.Delivery(r)
	}
}

func (c *countingSink) Event(r *trail.Event) {
	if c.inEntry {
		c.log++
	} else {
		c.journal++
	}
	c.to.Event(r)
	if c.tee != nil {
		c.tee.Event(r)
	}
}
