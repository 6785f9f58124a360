package shard

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// snapshots transfers the leader's sealed segments, as files, to replicas that are too far behind
// for normal replication.
type snapshots struct {
	*env
	*raftState
	*applyState
	*sealState

	bootstrap   interface{ onBootstrap(a peerMessage) }
	checkpoints interface {
		loadCheckpoint() (*checkpoint, error)
		onHashes(a peerMessage)
		readFile(c *checkpoint) ([]byte, error)
		restoreAll(c *checkpoint) error
	}
	keeper interface {
		checkIncoming(k *check, known *catalog.State) error
		list() ([]manifestFile, error)
		version() uint64
		piece(matches func(*keptFile) bool, dst []byte, off int64) error
	}
	membership interface {
		onDiskReport(a peerMessage)
		onPeers(a peerMessage)
		stepRaft(m *pb.Message) error
	}
	repairs interface {
		onSnapshotNeeded(a peerMessage)
		reportDamage(err error)
		resetState()
	}

	space    *copySpace
	onReport func(peerMessage)

	offered      atomic.Pointer[offer]
	quiet        map[uint64]int // ticks since the last file request, by replica that is fetching a snapshot
	fileRequests chan fileRequest
	checks       chan *check
	checked      chan *check
	fetch        *fetch
	checking     *check           // fetched snapshot that the checker is verifying
	incoming     *seglog.Incoming // verified snapshot, until raft installs it
}

// A snapshot consists of the latest checkpoint and all segments that it covers. Raft's snapshot
// message carries only a manifest of the files. The receiver requests their contents from the
// sender piece by piece, and passes the message to raft once it has fetched and verified them all.

// PeerMessageKind identifies a message between replicas that is not part of raft.
type PeerMessageKind uint8

// Kinds of peer messages. The comments give the body's fields with their sizes in bytes. Integers
// are little-endian.
const (
	// PeerFileRequest requests part of a file: snapshot index (8), offset (8), length (4), file name.
	PeerFileRequest PeerMessageKind = 1
	// PeerFileChunk is the response: snapshot index (8), offset (8), unavailable flag (1), name
	// length (1), name, data.
	PeerFileChunk      PeerMessageKind = 2
	PeerCheckpointHash PeerMessageKind = 3 // entry index (8), then for each part: number (2), hash (32)
	PeerSnapshotNeeded PeerMessageKind = 4 // last log index (8) of a replica that is being repaired
	PeerProgress       PeerMessageKind = 5 // term (8), then the leader's []Peer as JSON
	PeerBootstrap      PeerMessageKind = 7 // bootstrapState as JSON
	PeerDiskSpace      PeerMessageKind = 6 // flag (1), set if the sender has enough disk space to lead
	// These two travel between the leaders of different broker groups, encoded with package codec. Both start with the
	// sender's group and the round's number. A question then has a topic ("" repeats it) and a hash for each send, and a
	// reply has []match as JSON, if there are any.
	PeerDedupQuestion PeerMessageKind = 8
	PeerDedupReply    PeerMessageKind = 9
	PeerReport        PeerMessageKind = 10 // report as JSON
)

const (
	pieceBytes      = 256 << 10
	maxFileRequests = 64      // queued file requests
	windowPieces    = 16      // pieces requested but not yet received
	bytesPerTick    = 8 << 20 // rate limit, so that a transfer does not starve the leader's clients
	// maxUnsynced limits the fetched bytes that are not yet synced. Flushing a whole segment at
	// once would delay other fsyncs on the disk.
	maxUnsynced      = 4 << 20
	fetchRetryTicks  = 10       // ticks without a piece before it is requested again
	maxQuietTicks    = 50       // ticks without a request before the leader offers the snapshot again
	maxManifestBytes = 64 << 20 // bytes
	checkpointRef    = "checkpoint"
	sourceName       = "source"
)

type manifest struct {
	First uint64         `json:"first"` // range of segment numbers
	Last  uint64         `json:"last"`
	Files []manifestFile `json:"files"`
	// Letters lists the files of messages that outlived their segments.
	Letters []manifestFile `json:"letters,omitempty"`
	// IndexBytes is the size of the sender's sidecars. The receiver needs as much to build its own.
	IndexBytes int64 `json:"indexBytes,omitempty"`
}

type manifestFile struct {
	Name string `json:"name"`
	Size int64  `json:"size"`
}

// offer is the most recently offered snapshot. It keeps the checkpoint in memory, because the next
// seal replaces the file.
type offer struct {
	index      uint64
	first      uint64 // first segment
	retained   uint64 // keeper.version
	checkpoint []byte
	message    *pb.Snapshot
}

type fileRequest struct {
	to     uint64
	index  uint64
	offset int64
	length int
	name   string
}

type peerMessage struct {
	from uint64
	kind PeerMessageKind
	body []byte
}

// peerMessage queues a non-raft message from another replica. It never blocks, and drops the
// message if the inbox is full.
func (s *intake) peerMessage(from uint64, kind PeerMessageKind, body []byte) {
	in := &s.inbox
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.closed || in.peerBytes+len(body) > maxPeerBytes {
		in.dropped++
		return
	}
	in.peerBytes += len(body) + 64
	in.peerMessages = append(in.peerMessages, peerMessage{from, kind, body})
	in.notify()
}

func (s *snapshots) onPeerMessage(a peerMessage) {
	switch a.kind {
	case PeerFileRequest:
		s.onFileRequest(a)
	case PeerFileChunk:
		s.onPiece(a)
	case PeerCheckpointHash:
		s.checkpoints.onHashes(a)
	case PeerSnapshotNeeded:
		s.repairs.onSnapshotNeeded(a)
	case PeerProgress:
		s.membership.onPeers(a)
	case PeerBootstrap:
		s.bootstrap.onBootstrap(a)
	case PeerDiskSpace:
		s.membership.onDiskReport(a)
	case PeerReport:
		s.onReport(a)
	}
}

// snapshot implements consensus.Options.Snapshot.
func (s *snapshots) snapshot() (*pb.Snapshot, error) {
	c := s.newest.Load()
	if c == nil || c.Applied+1 < s.log.FirstIndex() {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	// Reuse the previous offer unless retention has deleted some of its files.
	if o := s.offered.Load(); o != nil && o.index == c.Applied && o.first == s.log.Segments()[0].Seq &&
		o.retained == s.keeper.version() {
		return o.message, nil
	}
	o, err := s.makeOffer(c)
	if err != nil {
		s.opts.Log.Warn("cannot offer a snapshot", "entry", c.Applied, "err", err)
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	s.offered.Store(o)
	s.event(journal.SnapshotOffered, "entry", c.Applied)
	return o.message, nil
}

// lacksMember reports whether a replica has joined the group since c was taken.
func (s *snapshots) lacksMember(c *checkpoint) bool {
	for _, ids := range [][]uint64{s.conf.GetVoters(), s.conf.GetLearners(), s.conf.GetLearnersNext()} {
		if slices.ContainsFunc(ids, func(id uint64) bool { return !c.has(id) }) {
			return true
		}
	}
	return false
}

func (s *snapshots) makeOffer(c *checkpoint) (*offer, error) {
	b, err := s.checkpoints.readFile(c)
	if err != nil {
		return nil, err
	}
	m := manifest{Files: []manifestFile{{checkpointRef, int64(len(b))}}}
	if m.Letters, err = s.keeper.list(); err != nil {
		return nil, err
	}
	for _, seg := range s.log.Segments() {
		if seg.Seq > c.Sealed {
			break
		}
		if m.First == 0 {
			m.First = seg.Seq
		}
		m.Last = seg.Seq
		size, err := s.log.SegmentEnd(seg.Seq)
		if err != nil {
			return nil, err
		}
		m.Files = append(m.Files, manifestFile{seglog.SegmentFile(seg.Seq), size})
	}
	if m.Last != c.Sealed {
		return nil, fmt.Errorf("have segments %d to %d, but the checkpoint needs segments up to %d", m.First, m.Last, c.Sealed)
	}
	m.IndexBytes = s.indexBytes()
	data, err := json.Marshal(m)
	if err != nil {
		return nil, err
	}
	return &offer{c.Applied, m.First, s.keeper.version(), b,
		&pb.Snapshot{Data: data,
			Metadata: &pb.SnapshotMetadata{ConfState: c.members(), Index: &c.Applied, Term: &c.Term}}}, nil
}

// indexBytes returns the size of the sidecars that can be read.
func (s *snapshots) indexBytes() (sum int64) {
	names, _ := s.opts.FS.List(s.opts.Dir)
	for _, base := range names {
		if kept, _ := parseKept(base); base == kept.index() || filepath.Ext(base) == queue.SidecarExt {
			sum += s.sizeOf(s.path(base))
		}
	}
	return sum
}

// tick retries stalled transfers. A receiver repeats its requests, and the leader offers the
// snapshot again to a replica that has stopped requesting it.
func (s *snapshots) tick() error {
	if !s.node.HasReady() { // raft has ignored a snapshot that it has not installed by now
		s.incoming = nil
	}
	s.space.tick(s.fetching())
	if err := s.fetchTick(); err != nil {
		return err
	}
	if leads, _ := s.node.Leader(); !leads || s.alone() {
		return nil
	}
	var failed []uint64
	s.node.Progress(func(id uint64, p tracker.Progress) {
		if p.State != tracker.StateSnapshot {
			delete(s.quiet, id)
			return
		}
		s.quiet[id]++
		if s.quiet[id] > maxQuietTicks {
			failed = append(failed, id)
		}
	})
	for _, id := range failed {
		s.quiet[id] = 0
		s.node.SnapshotFailed(id)
	}
	return nil
}

func (s *snapshots) onFileRequest(a peerMessage) {
	if len(a.body) < 20 {
		return
	}
	le := binary.LittleEndian
	k := fileRequest{a.from, le.Uint64(a.body), int64(le.Uint64(a.body[8:])), int(le.Uint32(a.body[16:])), string(a.body[20:])}
	s.quiet[a.from] = 0
	if s.opts.stepped {
		s.serve(k)
		return
	}
	select {
	case s.fileRequests <- k:
	default: // the receiver will retry
	}
}

// server is the goroutine that serves file requests, so that the loop does not wait for disk reads.
func (s *snapshots) server() {
	defer s.workers.Done()
	for k := range s.fileRequests {
		s.serve(k)
	}
}

func (s *snapshots) serve(k fileRequest) {
	if k.length <= 0 || k.length > pieceBytes || k.offset < 0 || len(k.name) > 255 {
		return
	}
	head := make([]byte, 18+len(k.name), 18+len(k.name)+k.length)
	le := binary.LittleEndian
	le.PutUint64(head, k.index)
	le.PutUint64(head[8:], uint64(k.offset))
	head[17] = byte(len(k.name))
	copy(head[18:], k.name)
	b, err := s.piece(k, head)
	if err != nil {
		head[16] = 1
		b = head
	}
	s.opts.PeerMessage(k.to, PeerFileChunk, b)
}

func (s *snapshots) piece(k fileRequest, dst []byte) ([]byte, error) {
	o := s.offered.Load()
	if o == nil || o.index != k.index {
		return nil, errors.New("snapshot was replaced by a newer one")
	}
	if k.name == checkpointRef {
		if k.offset+int64(k.length) > int64(len(o.checkpoint)) {
			return nil, fs.ErrInvalid
		}
		return append(dst, o.checkpoint[k.offset:k.offset+int64(k.length)]...), nil
	}
	if name, ok := parseKept(k.name); ok {
		at := len(dst)
		return dst[:at+k.length], s.keeper.piece(func(f *keptFile) bool { return f.name == name }, dst[at:at+k.length], k.offset)
	}
	var seq uint64
	if _, err := fmt.Sscanf(k.name, "%d.seg", &seq); err != nil || seglog.SegmentFile(seq) != k.name {
		return nil, fs.ErrInvalid
	}
	at := len(dst)
	dst = dst[:at+k.length]
	if k.offset == 0 { // verify the segment first, so that corruption does not spread
		if err := s.log.Verify(seq); err != nil {
			s.repairs.reportDamage(err)
			return nil, err
		}
	}
	return dst, s.log.ReadSegment(seq, dst[at:], k.offset)
}

// fetch is a snapshot that this replica is downloading.
type fetch struct {
	message *pb.Message
	manifest
	file      int // index of the current file in manifest.Files
	size      int64
	left      int64 // bytes of all files that have yet to be fetched
	requested int64 // end offset of the requests sent so far
	budget    int64 // bytes that may still be requested in this tick
	waited    int   // ticks since the last piece
	unsynced  int   // bytes written since the last sync
	out       vfs.File
}

func (f *fetch) index() uint64       { return f.message.GetSnapshot().GetMetadata().GetIndex() }
func (f *fetch) done() bool          { return f.file == len(f.Files) }
func (f *fetch) want() *manifestFile { return &f.Files[f.file] }

// snapshotOffered starts fetching the files in a snapshot's manifest. Raft gets m only after they have been verified,
// unless this replica has already applied the snapshot's last entry.
func (s *snapshots) snapshotOffered(m *pb.Message) error {
	meta := m.GetSnapshot().GetMetadata()
	f := s.fetch
	if k := s.checking; k != nil {
		f = k.fetch
	}
	if f != nil && f.message.GetFrom() == m.GetFrom() && f.index() == meta.GetIndex() &&
		m.GetTerm() >= f.message.GetTerm() {
		f.message = m
		return nil
	}
	if meta.GetIndex() <= s.applied.Load() {
		return s.membership.stepRaft(m) // already applied; raft replies that the snapshot is not needed
	}
	if size := len(m.GetSnapshot().GetData()); size > maxManifestBytes {
		s.opts.Log.Warn("snapshot rejected: the manifest is too large", "from", m.GetFrom(), "bytes", size,
			"limit", maxManifestBytes)
		return nil
	}
	if k := s.checking; k != nil { // the incoming directory is in use; the leader will repeat this offer
		if k.message.GetFrom() != m.GetFrom() {
			k.stop.Store(true)
		}
		return nil
	}
	if s.incoming != nil { // raft is about to install the files in that directory
		return nil
	}
	f = &fetch{message: m, budget: bytesPerTick}
	if err := json.Unmarshal(m.GetSnapshot().GetData(), &f.manifest); err != nil || f.First == 0 || f.Last < f.First {
		s.opts.Log.Warn("snapshot rejected: invalid manifest", "from", m.GetFrom(), "err", err)
		return nil
	}
	f.Files = append(f.Files, f.Letters...)
	s.dropFetch()
	s.fetch = f
	unprepared := s.prepareIncoming(f)
	if fits, err := s.space.admit(f); !fits {
		s.dropFetch() // the leader will repeat its offer
		return err
	}
	s.event(journal.SnapshotFetching, "files", len(f.Files), "entry", f.index(), "replica", m.GetFrom())
	s.continueFetch(unprepared)
	return nil
}

func (s *snapshots) dropOffer() { s.offered.Store(nil) }

func (s *snapshots) dropFetch() {
	if s.fetch != nil && s.fetch.out != nil {
		s.fetch.out.Close()
	}
	s.fetch = nil
}

// prepareIncoming prepares the directory for a fetch, and sets f.left. It keeps those of f's files that were fetched earlier
// from the same replica, because sealed segments never change.
func (s *snapshots) prepareIncoming(f *fetch) error {
	dir := s.log.IncomingDir()
	source := filepath.Join(dir, sourceName)
	want := strconv.FormatUint(f.message.GetFrom(), 10)
	b, _ := vfs.ReadFile(s.opts.FS, source, 64)
	resumes := string(b) == want
	keep := map[string]bool{sourceName: resumes}
	for _, file := range f.Files {
		f.left += file.Size
		if resumes && file.Name != checkpointRef { // the checkpoint differs between snapshots
			keep[file.Name] = true
			f.left -= min(file.Size, s.sizeOf(filepath.Join(dir, filepath.Base(file.Name))))
		}
	}
	if err := s.opts.FS.MkdirAll(dir); err != nil {
		return err
	}
	if _, err := s.removeFiles(dir, keep); err != nil || resumes {
		return err
	}
	return vfs.WriteFileAtomic(s.opts.FS, source, []byte(want))
}

func (s *snapshots) clearIncoming() error {
	_, err := s.removeFiles(s.log.IncomingDir(), nil)
	return err
}

// continueFetch requests more data, moves to the next file, or starts verification. If err is not
// nil it abandons the fetch, and the leader later offers the snapshot again.
func (s *snapshots) continueFetch(err error) {
	for err == nil && s.fetch != nil && !s.fetch.done() {
		f := s.fetch
		if f.out == nil {
			err = s.openWanted()
			if err != nil {
				break
			}
		}
		if f.size < f.want().Size {
			s.requestMore()
			return
		}
		err = errors.Join(f.out.Sync(), f.out.Close())
		f.out = nil
		f.file++
	}
	if err != nil {
		s.opts.Log.Warn("cannot fetch snapshot; will retry", "err", err)
		s.dropFetch()
		return
	}
	if f := s.fetch; f != nil {
		s.dropFetch()
		s.beginCheck(f)
	}
}

// openWanted opens the next file, and resumes after any data that was fetched earlier.
func (s *snapshots) openWanted() error {
	f := s.fetch
	name := filepath.Join(s.log.IncomingDir(), f.want().Name)
	if filepath.Base(name) != f.want().Name {
		return fmt.Errorf("invalid file name %q", f.want().Name)
	}
	out, err := s.opts.FS.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		out, err = s.opts.FS.Create(name)
	}
	if err != nil {
		return err
	}
	f.size, err = out.Size()
	if err != nil {
		return err
	}
	if f.size > f.want().Size {
		f.size = 0
		err = out.Truncate(0)
	}
	f.out, f.requested, f.waited = out, f.size, 0
	return err
}

// requestMore requests as many pieces as the window and the rate limit allow.
func (s *snapshots) requestMore() {
	f := s.fetch
	for f.requested < f.want().Size && f.requested-f.size < windowPieces*pieceBytes && f.budget > 0 {
		n := min(pieceBytes, f.want().Size-f.requested)
		b := make([]byte, 20, 20+len(f.want().Name))
		le := binary.LittleEndian
		le.PutUint64(b, f.index())
		le.PutUint64(b[8:], uint64(f.requested))
		le.PutUint32(b[16:], uint32(n))
		s.opts.PeerMessage(f.message.GetFrom(), PeerFileRequest, append(b, f.want().Name...))
		f.requested += n
		f.budget -= n
	}
}

func (s *snapshots) fetchTick() error {
	s.checkTick()
	f := s.fetch
	if f == nil {
		return nil
	}
	if fits, err := s.space.admit(f); !fits { // others write to the disk too
		s.dropFetch()
		return err
	}
	f.budget = bytesPerTick
	f.waited++
	if f.waited%fetchRetryTicks == 0 {
		f.requested = f.size // assume that the outstanding requests were lost
	}
	if f.waited > 4*maxQuietTicks {
		s.opts.Log.Warn("abandoning snapshot: the sender is not responding", "from", f.message.GetFrom())
		s.dropFetch()
		return nil
	}
	s.continueFetch(nil)
	return nil
}

func (s *snapshots) onPiece(a peerMessage) {
	f := s.fetch
	le := binary.LittleEndian
	if f == nil || f.out == nil || len(a.body) < 18 || a.from != f.message.GetFrom() || le.Uint64(a.body) != f.index() {
		return
	}
	n := int(a.body[17])
	if len(a.body) < 18+n || string(a.body[18:18+n]) != f.want().Name {
		return
	}
	if a.body[16] != 0 {
		s.continueFetch(fmt.Errorf("file %s is no longer available on replica %d", f.want().Name, a.from))
		return
	}
	if int64(le.Uint64(a.body[8:])) != f.size {
		return // duplicate or out of order; missing data is requested again
	}
	data := a.body[18+n:]
	if f.size+int64(len(data)) > f.want().Size {
		return
	}
	_, err := f.out.WriteAt(data, f.size)
	f.size += int64(len(data))
	f.left -= int64(len(data))
	f.waited = 0
	f.unsynced += len(data)
	if err == nil && f.unsynced >= maxUnsynced {
		f.unsynced, err = 0, f.out.Sync()
	}
	s.continueFetch(err)
}

// install implements consensus.Options.Install. It replaces the log and the state with the verified
// snapshot.
func (s *snapshots) install(snap *pb.Snapshot) error {
	s.sealing.Lock()
	defer s.sealing.Unlock()
	if err := s.log.Install(s.incoming, s.incomingFiles()); err != nil {
		return err
	}
	s.incoming = nil
	c, err := s.checkpoints.loadCheckpoint()
	if err != nil {
		return err
	}
	if c.Applied != snap.GetMetadata().GetIndex() {
		return fmt.Errorf("checkpoint is at entry %d but the snapshot is at entry %d", c.Applied, snap.GetMetadata().GetIndex())
	}
	s.generation++
	s.repairs.resetState()
	if err := s.checkpoints.restoreAll(c); err != nil {
		return err
	}
	s.newest.Store(c)
	s.wakeReaders()
	if !s.fetching() { // remove leftovers, such as segments that the sender has since deleted
		if err := s.clearIncoming(); err != nil {
			s.opts.Log.Warn("cannot remove leftover snapshot files", "err", err)
		}
	}
	s.event(journal.SnapshotInstalled, "entry", c.Applied)
	return nil
}
