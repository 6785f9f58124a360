package seglog

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A replica that has fallen behind the first retained entry receives another replica's sealed
// segments and their accompanying files. They are collected in the "incoming" directory, and
// Install then replaces the local log with them.
//
// A crash leaves either the old log or the new one. Once all new files are durable, Install writes
// a marker file that lists the files to add and remove, so Open can finish an interrupted install.
// CheckIncoming reserves all the space that Install needs, so a full disk is detected while the old
// log is still usable.
const (
	incomingDir     = "incoming"
	markerName      = "install"
	maxMarkerBytes  = 16 << 20
	markerSlack     = 64 << 10          // extra bytes for files created between CheckIncoming and Install
	reservedSegment = "reserved.next"   // becomes the active segment
	reservedMarker  = "reserved.marker" // becomes the marker file
	preparedFile    = "next.prepared"
	lockFile        = "LOCK"
)

type installMarker struct {
	Files  []string `json:"files"`  // files to move in from the incoming directory
	Remove []string `json:"remove"` // files to remove, unless already replaced
}

// IncomingDir returns the directory in which received files are collected before Install.
func (l *Log) IncomingDir() string { return filepath.Join(l.dir, incomingDir) }

// SegmentFile returns the base name of the file for segment seq.
func SegmentFile(seq uint64) string { return filepath.Base(segmentName("", seq)) }

// SegmentEnd returns the file offset at which the records of a sealed segment end. Only zeros follow.
func (l *Log) SegmentEnd(seq uint64) (int64, error) {
	s, err := l.bySeq(seq)
	if err != nil {
		return 0, err
	}
	s.mu.RLock()
	defer s.mu.RUnlock()
	return int64(s.mu.end), nil
}

// ReadSegment fills p from offset off of a sealed segment's file. It returns ErrCompacted if
// retention has removed the segment.
func (l *Log) ReadSegment(seq uint64, p []byte, off int64) error {
	s, err := l.bySeq(seq)
	if err != nil {
		return err
	}
	if _, err := s.file().ReadAt(p, off); err != nil {
		return fmt.Errorf("read %d bytes at %d of %s: %w", len(p), off, s.name, l.compactedOr(s, err))
	}
	return nil
}

func (l *Log) bySeq(seq uint64) (*segment, error) {
	segs := *l.segments.Load()
	if seq < segs[0].seq {
		return nil, ErrCompacted
	}
	if i := int(seq - segs[0].seq); i < len(segs)-1 {
		return segs[i], nil
	}
	return nil, ErrUnavailable
}

// Incoming is a range of segments in IncomingDir whose records have all been verified.
type Incoming struct {
	first, last uint64
	next        segmentHeader // header of the segment that will follow them
}

// Segments returns the numbers of the first and last segments.
func (in *Incoming) Segments() (first, last uint64) { return in.first, in.last }

// ErrCanceled is returned by CheckIncoming when Check.Stop cancels it.
var ErrCanceled = errors.New("seglog: verification canceled")

// Check holds optional callbacks for CheckIncoming.
type Check struct {
	// Entry is called for each entry, in order. The data is valid only during the call.
	Entry func(seq uint64, r Record) error
	// Stop is called before each segment. Returning true cancels the check.
	Stop func() bool
}

// CheckIncoming reserves the space that Install needs, then verifies every record of segments first
// through last in IncomingDir. It returns a *CorruptError if it finds corruption. It may run on any
// goroutine while the log is in use, but only one call may run at a time.
func (l *Log) CheckIncoming(first, last uint64, c Check) (*Incoming, error) {
	if err := l.reserve(first, last); err != nil {
		return nil, fmt.Errorf("reserve space for another replica's segments: %w", err)
	}
	next, err := l.checkIncoming(first, last, c)
	return &Incoming{first, last, next}, err
}

// reserve allocates space for the next segment and the marker file.
func (l *Log) reserve(first, last uint64) error {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return err
	}
	b, err := json.Marshal(&installMarker{Remove: names})
	if err != nil {
		return err
	}
	each := int64(len(SegmentFile(last))+3) * 2 // two JSON file names: a segment and its companion file
	if err := l.reserveFile(reservedMarker, int64(len(b))+int64(last-first+2)*each+markerSlack); err != nil {
		return err
	}
	return l.reserveFile(reservedSegment, l.opts.SegmentBytes)
}

// reserveFile creates a zero-filled file of the given size in IncomingDir, replacing any existing one.
func (l *Log) reserveFile(name string, size int64) error {
	full := filepath.Join(l.IncomingDir(), name)
	f, err := l.fs.Create(full)
	if err != nil {
		return err
	}
	err = f.Allocate(size)
	if err == nil {
		err = writeZeros(f, size, func() bool { return false })
	}
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err != nil {
		_ = l.fs.Remove(full) // free the space
	}
	return err
}

// Install replaces the log with the verified segments. others names additional files in IncomingDir to install with
// them. All of these files must be synced. The replica keeps its own hard state. If Install fails, the log must not be
// used again.
func (l *Log) Install(in *Incoming, others []string) error {
	if err := l.writable(); err != nil {
		return err
	}
	m := installMarker{Files: slices.Clone(others)}
	first, last := in.first, in.last
	for seq := first; seq <= last; seq++ {
		m.Files = append(m.Files, SegmentFile(seq))
	}
	err := l.createActiveSegment(in.next)
	if err != nil {
		return err
	}
	m.Files = append(m.Files, SegmentFile(last+1))
	m.Remove, err = l.replaced(others)
	if err != nil {
		return err
	}
	if err := l.withSpace(func() error { return l.watermark.lower(in.next.seq, in.next.firstIndex-1) }); err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if err := l.writeMarker(&m); err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if err := l.reopen(); err != nil {
		return l.fail("install", err)
	}
	return nil
}

func (l *Log) writeMarker(m *installMarker) error {
	if l.opts.Bug.Is(inject.ForgetMarker) {
		return l.applyMarker(m)
	}
	b, err := statefile.Encode(m)
	if err != nil {
		return err
	}
	reserved := filepath.Join(l.IncomingDir(), reservedMarker)
	f, err := l.fs.Open(reserved)
	if err != nil {
		return err
	}
	err = l.overwrite(f, b)
	err = errors.Join(err, f.Truncate(int64(len(b))), f.Sync(), f.Close())
	if err != nil {
		return err
	}
	if err := l.rename(reserved, filepath.Join(l.dir, markerName)); err != nil {
		return err
	}
	return errors.Join(l.fs.SyncDir(l.dir), l.fs.SyncDir(l.IncomingDir()))
}

// rename waits for space, because a directory may need another block.
func (l *Log) rename(from, to string) error {
	return l.withSpace(func() error { return l.fs.Rename(from, to) })
}

// overwrite writes the start of a reserved file. It waits for space, because a copy-on-write file system needs new blocks.
func (l *Log) overwrite(f vfs.File, b []byte) error {
	return l.withSpace(func() error {
		_, err := f.WriteAt(b, 0)
		return err
	})
}

// replaced lists the existing files that an install removes: segments, merged retained messages, their sidecars, and the
// files named in others.
func (l *Log) replaced(others []string) ([]string, error) {
	names, err := l.fs.List(l.dir)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(names, func(n string) bool {
		switch filepath.Ext(n) {
		case ".seg", ".ent", ".idx", retained.Ext, retained.IndexExt:
			return false
		}
		return !slices.Contains(others, n)
	}), nil
}

// checkIncoming verifies every record of the segments and returns the header for the segment that
// will follow them.
func (l *Log) checkIncoming(first, last uint64, c Check) (segmentHeader, error) {
	segs := make([]*segment, 0, last-first+1)
	defer func() {
		for _, s := range segs {
			s.file().Close()
		}
	}()
	var next segmentHeader
	for seq := first; seq <= last; seq++ {
		if c.Stop != nil && c.Stop() {
			return next, ErrCanceled
		}
		s, err := l.openSegment(filepath.Join(l.IncomingDir(), SegmentFile(seq)), seq)
		if errors.Is(err, errNoHeader) {
			err = &CorruptError{SegmentFile(seq), 0, err.Error()}
		}
		if err != nil {
			return next, err
		}
		segs = append(segs, s)
		if seq > first && (s.firstIndex != next.firstIndex || s.firstPos != next.firstPos ||
			s.prevChain != next.prevChain || s.prevEnd != next.prevEnd) {
			return next, &CorruptError{s.name, 0, fmt.Sprintf("does not follow segment %d", seq-1)}
		}
		next, err = scanIncoming(s, l.opts.Bug.Is(inject.TrustIncoming), c.Entry)
		if err != nil {
			return next, err
		}
	}
	next.createdMillis = l.opts.Now().UnixMilli()
	return next, nil
}

// scanIncoming verifies one received segment, whose file must end with its last record. It returns
// the header for the following segment.
func scanIncoming(s *segment, trust bool, entry func(uint64, Record) error) (segmentHeader, error) {
	size, err := s.file().Size()
	if err != nil {
		return segmentHeader{}, err
	}
	sc := scanner{s: s, chain: s.prevChain, pos: s.firstPos, index: s.firstIndex - 1, size: size, trust: trust}
	if entry != nil {
		sc.entry = func(r Record) error { return entry(s.seq, r) }
	}
	err = sc.run()
	if cbErr := new(callbackError); errors.As(err, &cbErr) {
		return segmentHeader{}, cbErr.error
	}
	if err == nil && sc.at != size {
		err = fmt.Errorf("records end at byte %d of %d", sc.at, size)
	}
	if err != nil {
		return segmentHeader{}, &CorruptError{s.name, sc.at, "in the copy received from another replica: " + err.Error()}
	}
	h := segmentHeader{seq: s.seq + 1, firstIndex: sc.index + 1, firstPos: sc.pos, prevTerm: s.prevTerm,
		prevChain: sc.chain, prevEnd: uint32(sc.at)}
	if sc.index >= s.firstIndex {
		h.prevTerm = sc.table.term(sc.index)
	}
	return h, nil
}

// createActiveSegment creates the future active segment, containing header h and this replica's hard state.
func (l *Log) createActiveSegment(h segmentHeader) error {
	h.salt = l.opts.Salt()
	name := filepath.Join(l.IncomingDir(), SegmentFile(h.seq))
	if err := l.rename(filepath.Join(l.IncomingDir(), reservedSegment), name); err != nil {
		return err
	}
	f, err := l.fs.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	data := l.hard.encode()
	b := make([]byte, SegmentHeaderSize+RecordSize(len(data)))
	h.encode(b)
	r := recordHeader{chain: h.prevChain, length: uint32(len(data)), dataCRC: crc32.Checksum(data, castagnoli),
		term: l.hard.Term, pos: h.firstPos, kind: kindHardState}
	r.encode(b[SegmentHeaderSize:], h.seed())
	copy(b[SegmentHeaderSize+RecordHeaderSize:], data)
	if err := l.overwrite(f, b); err != nil {
		return err
	}
	return errors.Join(f.Sync(), l.fs.SyncDir(l.IncomingDir()))
}

// reopen completes an install whose marker has been written, and recovers the log from the
// resulting files.
func (l *Log) reopen() error {
	defer l.prepare.hold()()
	l.closeFiles()
	return l.recover()
}

// finishInstall completes the install that the marker file describes, which a crash may have interrupted.
// If there is no marker, the incoming directory is left alone so that a transfer can resume.
func (l *Log) finishInstall() error {
	name := filepath.Join(l.dir, markerName)
	var m installMarker
	err := statefile.Read(l.fs, name, maxMarkerBytes, &m)
	if errors.Is(err, fs.ErrNotExist) {
		return l.syncMarkerRemoval()
	}
	if errors.Is(err, statefile.ErrDamaged) {
		return &CorruptError{name, 0, err.Error()}
	}
	if err != nil {
		return fmt.Errorf("install: %w", err)
	}
	if l.opts.ReadOnly {
		return errors.New("the installation of another replica's segments was interrupted: start the broker to finish it")
	}
	if err := l.applyMarker(&m); err != nil {
		return err
	}
	return errors.Join(l.fs.Remove(name), l.fs.SyncDir(l.dir))
}

// syncMarkerRemoval makes the absence of the marker durable. A process killed right after an
// install may have removed the marker without syncing the directory. A power loss could then
// restore the marker, and recovery would move in files that belong to the next install.
func (l *Log) syncMarkerRemoval() error {
	if l.opts.ReadOnly {
		return nil
	}
	return l.fs.SyncDir(l.dir)
}

// applyMarker removes the old files and moves the new ones into place. It can be called again after
// an interruption.
func (l *Log) applyMarker(m *installMarker) error {
	incoming, err := l.fs.List(l.IncomingDir())
	if err != nil {
		return err
	}
	for _, n := range m.Remove {
		if slices.Contains(m.Files, n) && !slices.Contains(incoming, n) {
			continue // already replaced by the new file
		}
		if err := l.fs.Remove(filepath.Join(l.dir, n)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	for _, n := range incoming {
		if !slices.Contains(m.Files, n) {
			continue
		}
		if err := l.rename(filepath.Join(l.IncomingDir(), n), filepath.Join(l.dir, n)); err != nil {
			return err
		}
	}
	return errors.Join(l.fs.SyncDir(l.dir), l.fs.SyncDir(l.IncomingDir()))
}
