package shard

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"github.com/contrailmq/contrail/broker/replica/consensus"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// checkpoints writes a checkpoint at the end of each segment and restores the state from it at startup.
type checkpoints struct {
	*env
	*raftState
	*stateTables
	*applyState
	*intake
	*pipeline
	*sealState

	lites  *liteTopics
	keeper interface {
		load(first uint64) error
		markMissing()
	}
	repairs   interface{ reportDamage(err error) }
	snapshots interface {
		install(snap *pb.Snapshot) error
		snapshot() (*pb.Snapshot, error)
	}
	fail func(error)

	checkpointHashes checkpointHashes
	prefetch         bool // prefetch sidecars on another goroutine during recovery
}

// checkpoint is the state as of the end of segment Sealed. Its file consists of a little-endian
// CRC-32C of the rest of the file, the JSON, the encoded lite topics and the encoded registry.
type checkpoint struct {
	Version    int      `json:"version"`
	Sealed     uint64   `json:"sealed"`  // segment number; 0 if no segment is sealed
	Applied    uint64   `json:"applied"` // index of the segment's last entry
	Voters     []uint64 `json:"voters"`
	Joint      *joint   `json:"members,omitempty"` // learners and any membership change in progress
	Term       uint64   `json:"term,omitempty"`    // term of entry Applied
	LastMicros int64    `json:"lastMicros"`
	// Born is the time of the group's first entry, in Unix microseconds. It distinguishes groups
	// with the same name.
	Born   int64           `json:"born,omitempty"`
	Topics []catalog.Entry `json:"topics"`
	Groups []catalog.Group `json:"groups"`

	Settings []catalog.Setting `json:"settings,omitempty"`

	Offsets    []offset.Saved `json:"offsets"`
	Queues     []queueEnd     `json:"queues"` // decoded by cutEnds
	LockClock  int64          `json:"lockClock,omitempty"`
	Locks      []locks.Lock   `json:"locks,omitempty"`
	Timers     []byte         `json:"timers,omitempty"`     // encoded timer.Table; the timers themselves are in the sidecars
	Txn        []byte         `json:"txn,omitempty"`        // encoded txn.Table
	Deliveries []byte         `json:"deliveries,omitempty"` // encoded delivery.Table
	Archive    []byte         `json:"archive,omitempty"`    // encoded archive.Table
	Expired    []expiredTopic `json:"expired,omitempty"`
	Floor      *entry.Floor   `json:"floor,omitempty"`
	Lite       []byte         `json:"-"` // encoded lite.Table, stored after the JSON
	Registry   []byte         `json:"-"` // encoded registry.Table, stored after that
}

// checkpointFile is the JSON part of a checkpoint file.
type checkpointFile struct {
	*checkpoint
	LiteBytes     int `json:"lite,omitempty"` // size of the lite topics after the JSON; can be hundreds of megabytes
	RegistryBytes int `json:"registry,omitempty"`
}

// joint is raft's configuration apart from the voters: the learners and the state of a
// joint-consensus change.
type joint struct {
	Outgoing     []uint64 `json:"outgoing,omitempty"`
	Learners     []uint64 `json:"learners,omitempty"`
	LearnersNext []uint64 `json:"learnersNext,omitempty"`
	AutoLeave    bool     `json:"autoLeave,omitempty"`
}

func (c *checkpoint) setMembers(m *pb.ConfState) {
	c.Voters = m.GetVoters()
	if j := (joint{m.GetVotersOutgoing(), m.GetLearners(), m.GetLearnersNext(), m.GetAutoLeave()}); len(j.Outgoing)+
		len(j.Learners)+len(j.LearnersNext) > 0 || j.AutoLeave {
		c.Joint = &j
	}
}

func (c *checkpoint) members() *pb.ConfState {
	m := &pb.ConfState{Voters: c.Voters}
	if j := c.Joint; j != nil {
		m.VotersOutgoing, m.Learners, m.LearnersNext, m.AutoLeave = j.Outgoing, j.Learners, j.LearnersNext, &j.AutoLeave
	}
	return m
}

// has reports whether replica id was in the group as of the checkpoint.
func (c *checkpoint) has(id uint64) bool {
	m := c.members()
	return slices.Contains(slices.Concat(m.GetVoters(), m.GetVotersOutgoing(), m.GetLearners(), m.GetLearnersNext()),
		id)
}

type queueEnd struct {
	Topic string `json:"topic"`
	ID    int32  `json:"id"`
	End   int64  `json:"end"`
	Last  int64  `json:"last"`
}

const (
	checkpointVersion  = 1
	maxCheckpointBytes = 1 << 30
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (s *checkpoints) checkpointName() string { return filepath.Join(s.opts.Dir, "checkpoint") }

// checkpoint captures the current state. The loop calls it between two entries.
func (s *checkpoints) checkpoint(sealed uint64) *checkpoint {
	c := &checkpoint{
		Version: checkpointVersion, Sealed: sealed, Applied: s.applied.Load(), Term: s.appliedTerm,
		LastMicros: s.appliedMicros, Born: s.born.Load(), Topics: s.catalog.Topics(), Groups: s.catalog.Groups(),
		Settings: s.catalog.Settings(), Offsets: s.offsets.Save(), Floor: s.floor.Load(),
	}
	c.LockClock, c.Locks = s.locks.Save()
	c.Timers = s.timers.Save()
	c.Txn = s.txn.Save()
	c.Deliveries = s.deliveries.Save()
	c.Archive = s.archive.Save()
	c.setMembers(s.conf)
	for _, t := range s.index.Topics() { // sorted by name, so that all replicas compute the same hash
		queues := t.Queues()
		s.saveExpiry(c, t.Name, queues)
		for _, q := range queues {
			_, end, last := q.Bounds()
			if end == 0 { // an empty queue may exist only on this replica, created by a lookup
				continue
			}
			c.Queues = append(c.Queues, queueEnd{t.Name, q.ID, end, last})
		}
	}
	return c
}

func (s *checkpoints) saveCheckpoint(c *checkpoint) error {
	b, err := c.encode()
	if err != nil {
		return err
	}
	if err := vfs.WriteFileAtomic(s.opts.FS, s.checkpointName(), b); err != nil {
		return err
	}
	s.copyMembership(c)
	return nil
}

// membersFile holds a copy of the checkpoint's membership. If the checkpoint is damaged, this copy shows whether
// there are other replicas to repair from. The configuration does not have the current membership.
const membersFile = "members"

type savedMembership struct {
	Voters []uint64 `json:"voters"`
	Joint  *joint   `json:"members,omitempty"`
}

// copyMembership updates membersFile. After a failure, the next checkpoint or start tries again.
func (s *checkpoints) copyMembership(c *checkpoint) {
	name := filepath.Join(s.opts.Dir, membersFile)
	b, err := statefile.Encode(savedMembership{c.Voters, c.Joint})
	if old, _ := vfs.ReadFile(s.opts.FS, name, maxRepairFileBytes); err == nil && !bytes.Equal(old, b) {
		_ = vfs.WriteFileAtomic(s.opts.FS, name, b)
	}
}

func (c *checkpoint) encode() ([]byte, error) {
	body, err := json.Marshal(checkpointFile{c, len(c.Lite), len(c.Registry)})
	if err != nil {
		return nil, err
	}
	b := slices.Concat(make([]byte, 4), body, c.Lite, c.Registry)
	binary.LittleEndian.PutUint32(b, crc32.Checksum(b[4:], castagnoli))
	return b, nil
}

// readFile returns the contents of the checkpoint file, or an error if the file no longer holds checkpoint c. Unlike
// c, the file includes the lite topics and the registry.
func (s *checkpoints) readFile(c *checkpoint) ([]byte, error) {
	b, err := vfs.ReadFile(s.opts.FS, s.checkpointName(), maxCheckpointBytes)
	if err != nil {
		return nil, err
	}
	saved, err := decodeCheckpoint(b)
	if err != nil {
		return nil, err
	}
	if saved.Applied != c.Applied {
		return nil, fmt.Errorf("checkpoint at entry %d was replaced by the one at entry %d", c.Applied, saved.Applied)
	}
	return b, nil
}

// loadCheckpoint reads the checkpoint file. If the file is missing or corrupt but the log still has all of the group's
// entries, as on the first start, it creates an empty checkpoint, from which the entries are replayed. A log that was
// restored from a backup never starts with segment 1, and cannot be replayed because it has another group's members.
func (s *checkpoints) loadCheckpoint() (*checkpoint, error) {
	var c *checkpoint
	b, err := vfs.ReadFile(s.opts.FS, s.checkpointName(), maxCheckpointBytes)
	if err == nil {
		c, err = decodeCheckpoint(b)
	}
	switch {
	case err == nil:
		s.opts.adoptMembers(c)
		return c, nil
	case !statefile.Lost(err):
		return nil, fmt.Errorf("checkpoint %s: %w", s.checkpointName(), err)
	case s.log.Segments()[0].Seq > 1:
		return nil, &seglog.CorruptError{Segment: s.checkpointName(), Reason: err.Error()}
	case s.log.LastIndex() > 0:
		s.opts.Log.Warn("checkpoint is missing or corrupt; rebuilding it from the log", "dir", s.opts.Dir, "err", err)
	}
	c = &checkpoint{Version: checkpointVersion, Voters: s.opts.Voters}
	if len(c.Voters) == 0 {
		c.Voters = []uint64{s.opts.ID}
	}
	if p := s.catchUp; p != nil {
		c.Voters, c.Joint = p.Voters, p.Joint
	}
	s.opts.adoptMembers(c)
	return c, s.saveCheckpoint(c)
}

func decodeCheckpoint(b []byte) (*checkpoint, error) {
	if len(b) < 4 || binary.LittleEndian.Uint32(b) != crc32.Checksum(b[4:], castagnoli) {
		return nil, fmt.Errorf("%w: checksum mismatch", statefile.ErrDamaged)
	}
	c := &checkpoint{}
	f := checkpointFile{checkpoint: c}
	ends, from, to := cutEnds(b[4:])
	d := json.NewDecoder(io.MultiReader(bytes.NewReader(b[4:4+from]), bytes.NewReader(b[4+to:])))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return nil, fmt.Errorf("%w: %w", errUnknownState, err)
	}
	if to > from {
		c.Queues = ends
	}
	rest := b[4+int64(to-from)+d.InputOffset():]
	if f.LiteBytes < 0 || f.RegistryBytes < 0 || len(rest) != f.LiteBytes+f.RegistryBytes {
		return nil, fmt.Errorf("found %d bytes after the JSON, expected %d", len(rest), f.LiteBytes+f.RegistryBytes)
	}
	c.Lite, c.Registry = rest[:f.LiteBytes], rest[f.LiteBytes:]
	if c.Version != checkpointVersion {
		return nil, fmt.Errorf("unsupported checkpoint version %d, expected %d", c.Version, checkpointVersion)
	}
	return c, nil
}

// errUnknownState is returned for a checkpoint with fields from a newer version. Ignoring them
// would leave this replica with a different state from its peers after it is upgraded.
var errUnknownState = errors.New("checkpoint contains state that this version does not support")

// recover restores the state from the latest checkpoint. Raft then replays the later entries.
func (s *checkpoints) recover() error {
	if s.prefetch {
		defer s.index.Prefetch(s.sealed())()
	}
	c, err := s.loadCheckpoint()
	if err != nil {
		return err
	}
	if c.Applied > s.log.LastIndex() || c.Applied+1 < s.log.FirstIndex() {
		return &seglog.CorruptError{Segment: s.checkpointName(), Reason: fmt.Sprintf(
			"the checkpoint is at entry %d but the log has entries %d to %d: files are missing or come from different logs",
			c.Applied, s.log.FirstIndex(), s.log.LastIndex())}
	}
	if err := s.enterEpoch(c); err != nil {
		return err
	}
	return s.startFrom(c)
}

// sealed returns the numbers of all segments except the active one.
func (s *checkpoints) sealed() (all []uint64) {
	segments := s.log.Segments()
	for _, seg := range segments[:len(segments)-1] {
		all = append(all, seg.Seq)
	}
	return all
}

// startFrom restores the state from c and starts raft at that point.
func (s *checkpoints) startFrom(c *checkpoint) error {
	if err := s.restoreAll(c); err != nil {
		return err
	}
	var err error
	s.node, err = consensus.New(consensus.Options{
		ID: s.opts.ID, ConfState: s.conf, Applied: c.Applied, Log: s.log, Logger: s.opts.Log, Durable: s.opts.Durable,
		Send: s.opts.Send, Snapshot: s.snapshots.snapshot, Install: s.snapshots.install,
		Unreplayable: s.wasRestored, Trails: s.opts.Durable, Bug: s.opts.Bug,
	})
	return err
}

// wasRestored reports whether a log that starts at entry 1 comes from a backup; see loadCheckpoint.
func (s *checkpoints) wasRestored() bool {
	c := s.newest.Load()
	return c != nil && c.Applied > 0 && s.log.Segments()[0].Seq > 1
}

// restoreAll restores the state from c and from the sidecars of the segments that it covers.
func (s *checkpoints) restoreAll(c *checkpoint) error {
	defer s.changed.addAll()
	if err := s.restore(c); err != nil {
		return err
	}
	if err := s.keeper.load(s.log.Segments()[0].Seq); err != nil {
		return err
	}
	for _, seg := range s.log.Segments() {
		if seg.Seq > c.Sealed {
			break
		}
		if err := s.loadSidecar(seg); err != nil {
			return err
		}
		if seg.EndPos <= s.timers.Reparked() { // all of the segment's timers have been reparked
			continue
		}
		if err := s.timers.Attach(seg.Seq, s.index.Timers(seg.Seq)); err != nil {
			return err
		}
	}
	s.restoreEnds(c)
	s.expire(c.Expired)
	s.keeper.markMissing()
	if err := s.loadIdentities(c); err != nil {
		return err
	}
	s.visible.Store(c.Applied)
	s.applied.Store(c.Applied)
	s.sealedSeq.Store(c.Sealed)
	s.appliedTerm = c.Term
	if c.Applied > 0 && c.Sealed > 0 {
		s.newest.Store(c)
	}
	s.conf = c.members()
	s.copyMembership(c)
	return nil
}

func (s *checkpoints) restore(c *checkpoint) error {
	s.lastMicros, s.appliedMicros = c.LastMicros, c.LastMicros
	s.latestMicros.Store(c.LastMicros)
	s.born.Store(c.Born)
	s.floor.Store(c.Floor)
	s.catalog.Restore(c.Topics, c.Groups, c.Settings)
	s.loadForks()
	s.offsets.Restore(c.Offsets)
	s.locks.Restore(c.LockClock, c.Locks)
	for _, t := range c.Topics {
		s.index.Topic(t.Name, t.CreatedPos)
	}
	err := errors.Join(s.timers.Restore(c.Timers), s.txn.Restore(c.Txn), s.deliveries.Restore(c.Deliveries),
		s.lites.table.Restore(c.Lite), s.registry.Restore(c.Registry), s.archive.Restore(c.Archive))
	c.Lite, c.Registry = nil, nil // release the memory; they can be large
	s.injectForget()
	return err
}

// restoreEnds restores the end offsets of queues whose messages have all been deleted.
func (s *checkpoints) restoreEnds(c *checkpoint) {
	for _, e := range c.Queues {
		if t, ok := s.catalog.Topic(e.Topic); ok {
			s.index.Topic(e.Topic, t.CreatedPos).Queue(e.ID).Restore(e.End, e.Last)
		}
	}
}

func (s *checkpoints) created(topic string) (int64, bool) {
	e, ok := s.catalog.Topic(topic)
	return e.CreatedPos, ok
}

// loadSidecar loads a sealed segment's index from its sidecar, or rebuilds it if the sidecar is
// missing or corrupt.
func (s *checkpoints) loadSidecar(seg seglog.SegmentInfo) error {
	err := s.index.Load(seg.Seq, s.timers.Cursor(), s.created)
	if err == nil {
		return nil
	}
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, queue.ErrSidecar) {
		return err
	}
	s.opts.Log.Warn("sidecar is missing or corrupt; rebuilding it from the log", "segment", seg.Name, "err", err)
	return s.rebuild(seg)
}

func (s *checkpoints) rebuild(seg seglog.SegmentInfo) error {
	r := rebuilder{index: s.index, catalog: s.catalog, writer: s.index.Writer(seg.Seq)}
	if err := s.readSegment(seg, r.entry); err != nil {
		return fmt.Errorf("rebuild the sidecar of %s: %w", seg.Name, err)
	}
	return r.seal(seg.Seq)
}

// readSegment calls f for each entry of a segment.
func (s *checkpoints) readSegment(seg seglog.SegmentInfo, f func(seglog.Record) error) (err error) {
	for next := seg.FirstIndex; next <= seg.LastIndex && err == nil; {
		next, err = s.log.ReadThrough(next, seg.LastIndex, EntryBytes, f)
	}
	return err
}

type sealJob struct {
	seq        uint64
	state      *checkpoint
	generation int           // generation of the state; the job is obsolete once that changes
	registry   func() []byte // encodes the registry, which can take too long for the loop
}

// sealer is the goroutine that writes sidecars and checkpoints. It retries a failed job every second until the shard
// stops. In the meantime, a restart would only have more entries to replay.
func (s *checkpoints) sealer() {
	defer s.workers.Done()
	for job := range s.seals {
		for s.seal(job) != nil {
			select {
			case <-s.stop:
			case <-time.After(time.Second):
				continue
			}
			break
		}
	}
}

func (s *checkpoints) seal(job sealJob) error {
	s.sealing.Lock()
	defer s.sealing.Unlock()
	if job.generation != s.generation {
		return nil // a snapshot or repair has replaced the log, including this segment
	}
	began := s.opts.Now()
	err := s.index.Seal(job.seq)
	if err == nil {
		err = s.timers.Seal(job.seq, s.index.Timers(job.seq))
	}
	if err == nil {
		s.lites.table.DropSealedRows(job.seq)
		s.lites.encode(job.state)
		job.state.Registry = job.registry()
		err = s.saveCheckpoint(job.state)
	}
	if s.opts.Sealed != nil {
		s.opts.Sealed(began, job.seq, err)
	}
	if err != nil {
		s.opts.Log.Warn("cannot write checkpoint; will retry", "segment", job.seq, "err", err)
		return err
	}
	s.sealedSeq.Store(job.seq)
	s.sendHashes(job.state)
	job.state.Lite, job.state.Registry = nil, nil // snapshots read them from the file
	s.newest.Store(job.state)
	return nil
}
