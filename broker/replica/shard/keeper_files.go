package shard

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

// keptName identifies a file of retained messages. Revision 0 is NNN.dlq, which holds only dead letters and is readable by
// older versions. The others are NNN-R.kept. A rewritten file has a higher revision than those that it replaces.
type keptName struct{ segment, revision uint64 }

func (n keptName) String() string {
	if n.revision == 0 {
		return fmt.Sprintf("%012d.dlq", n.segment)
	}
	return fmt.Sprintf("%012d-%d%s", n.segment, n.revision, retained.Ext)
}

func (n keptName) indexSuffix() string {
	if n.revision == 0 {
		return ".dlx"
	}
	return fmt.Sprintf("-%d%s", n.revision, retained.IndexExt)
}

func (n keptName) index() string { return fmt.Sprintf("%012d%s", n.segment, n.indexSuffix()) }

// parseKept parses the base name of a file of retained messages, or that of its sidecar.
func parseKept(name string) (n keptName, ok bool) {
	segment, revision, _ := strings.Cut(strings.TrimSuffix(name, filepath.Ext(name)), "-")
	n.segment, _ = strconv.ParseUint(segment, 10, 64)
	n.revision, _ = strconv.ParseUint(revision, 10, 64)
	return n, name == n.String() || name == n.index()
}

// keptFile is an open file of retained messages with its sidecar.
type keptFile struct {
	*retained.File
	name     keptName
	index    *queue.Retained
	badIndex atomic.Bool
	wasted   atomic.Int64 // estimated size of its expired messages
	// unfinished is the estimated size of the messages that stay only as unfinished work. It is 0 for a file in tiered storage.
	unfinished atomic.Int64
	// releasedLite is set once its messages of lite topics have been deleted. It is then rewritten as soon as possible.
	releasedLite atomic.Bool

	// Used only by the loop.
	waste    time.Time     // since when it holds expired messages
	empty    bool          // all its messages have expired
	shortest time.Duration // the shortest retention of its messages; 0 until it has been inspected
	retryAt  time.Time     // of a failed rewrite
	deleted  time.Time
}

func (f *keptFile) close() { _, _ = f.Close(), f.index.Close() }

func (f *keptFile) offloaded() bool {
	_, is := f.Handle().(seglog.OffloadedFile)
	return is
}

func (s *env) path(name string) string { return filepath.Join(s.opts.Dir, name) }

func (s *keeper) all() []*keptFile {
	if p := s.files.Load(); p != nil {
		return *p
	}
	return nil
}

func (s *keeper) set(files []*keptFile) {
	s.files.Store(&files)
	s.changes++
}

// load opens the files of the segments before first. It removes those that a crash left behind: files of later
// segments, which will be written again, and files that a rewrite has replaced.
func (s *keeper) load(first uint64) error {
	s.closeFiles()
	s.reclaimer.postpone() // let the catalog catch up first
	s.complete, s.loadedAt, s.ticks, s.scope = false, s.log.LastIndex(), 0, scope{}
	s.damage.Store(nil)
	names, err := s.opts.FS.List(s.opts.Dir)
	var files []*keptFile
	seen := map[keptName]bool{}
	for _, base := range names {
		name, ok := parseKept(strings.TrimSuffix(base, ".tmp"))
		switch {
		case ok && strings.HasSuffix(base, ".tmp"):
			if failed := s.opts.FS.Remove(s.path(base)); !errors.Is(failed, fs.ErrNotExist) { // rebuilding a sidecar has reused it
				err = errors.Join(err, failed)
			}
			continue
		case !ok || seen[name]:
			continue
		case name.segment >= first && s.catchUp != nil: // during a repair the log is empty, so first is meaningless
			s.strays = append(s.strays, name)
		case name.segment >= first:
			err = errors.Join(err, s.remove(name))
		default:
			f, bad := s.open(name)
			switch {
			case bad == nil:
				files = append(files, f)
			case lost(bad) || name.revision == 0:
				s.unreadable = append(s.unreadable, name)
				s.reportDamage(name, bad)
			default: // starting without the file would make consumers skip its messages
				err = errors.Join(err, bad)
			}
		}
		seen[name] = true
	}
	files, replaced := withoutReplaced(files)
	if len(replaced) > 0 && err == nil {
		err = s.opts.FS.SyncDir(s.opts.Dir) // their replacements must be durable first
	}
	for _, f := range replaced {
		f.close()
		if err == nil {
			err = s.remove(f.name)
		}
	}
	for _, f := range files {
		s.index.LoadRetained(f.index)
	}
	s.set(files)
	return err
}

// withoutReplaced sorts files by position, and separates those whose range a higher revision covers.
func withoutReplaced(all []*keptFile) (files, replaced []*keptFile) {
	slices.SortFunc(all, func(a, b *keptFile) int {
		return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(b.To, a.To), cmp.Compare(b.name.revision, a.name.revision))
	})
	for _, f := range all {
		if n := len(files); n > 0 && f.To <= files[n-1].To {
			replaced = append(replaced, f)
		} else {
			files = append(files, f)
		}
	}
	return files, replaced
}

// open opens a file and its sidecar, rebuilding the sidecar if necessary.
func (s *keeper) open(name keptName) (*keptFile, error) {
	f, err := retained.Open(s.opts.FS, s.path(name.String()))
	if err != nil {
		return nil, err
	}
	if _, remote := f.Handle().(seglog.OffloadedFile); !remote {
		if err := f.CheckLength(); err != nil {
			return nil, errors.Join(err, f.Close())
		}
	}
	index, err := s.index.OpenRetained(name.segment, name.indexSuffix())
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, queue.ErrSidecar) {
		if err = indexKept(f, name, s.index, s.catalog); err == nil {
			index, err = s.index.OpenRetained(name.segment, name.indexSuffix())
		}
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &keptFile{File: f, name: name, index: index}, nil
}

// indexKept builds the sidecar of a file, in the directory of the given index.
func indexKept(f *retained.File, name keptName, beside *queue.Index, known *catalog.State) error {
	made := queue.NewRetained(beside, name.indexSuffix())
	defer made.Reset()
	r := rebuilder{index: made, catalog: known, writer: made.Writer(name.segment)}
	each := func(visit func(message.View) error) error {
		return f.Each(func(pos int64, b []byte) error {
			v, err := parseAt(b, pos)
			if err != nil {
				return err
			}
			return visit(v)
		})
	}
	waiting := retryRuns{}
	if name.revision > 0 {
		if err := each(waiting.add); err != nil {
			return err
		}
	}
	inQueue := func(v message.View) bool { return !keyOnly(v) || waiting.has(v) || message.IsLite(v.QueueID()) }
	if err := each(func(v message.View) error { return r.keep(v, inQueue(v)) }); err != nil {
		return err
	}
	return r.seal(name.segment)
}

// retryRuns finds the retries in a file that may still wait for their group. They are the last consecutive offsets of each queue.
// Those before them can only be resent copies.
type retryRuns map[retryQueue]retryRun

type retryQueue struct {
	topic string
	id    int32
}

type retryRun struct{ firstPos, end int64 }

func (r retryRuns) add(v message.View) error {
	if keyOnly(v) && !message.IsLite(v.QueueID()) {
		q := retryQueue{string(v.Topic()), v.QueueID()}
		run, started := r[q]
		if !started || run.end != v.QueueOffset() {
			run.firstPos = v.Position()
		}
		r[q] = retryRun{run.firstPos, v.QueueOffset() + 1}
	}
	return nil
}

func (r retryRuns) has(v message.View) bool {
	run, ok := r[retryQueue{string(v.Topic()), v.QueueID()}]
	return ok && v.Position() >= run.firstPos
}

// replace deletes the old files and adds next, which may be nil.
func (s *keeper) replace(old []*keptFile, next *keptFile, now time.Time) {
	if len(old) == 0 && next == nil {
		return
	}
	before := map[*queue.Queue]int64{}
	var indexes []*queue.Retained
	var names []keptName
	for _, f := range old {
		f.deleted, indexes, names = now, append(indexes, f.index), append(names, f.name)
		for _, span := range f.index.Spans {
			if !span.Queue.Dead && !strings.HasPrefix(span.Queue.Topic, message.DeadPrefix) {
				before[span.Queue], _, _ = span.Queue.Bounds()
			}
		}
	}
	files := slices.DeleteFunc(slices.Clone(s.all()), func(f *keptFile) bool { return !f.deleted.IsZero() })
	var index *queue.Retained
	if next != nil {
		index, files = next.index, slices.Insert(files, filesBefore(files, next.From), next)
		s.inspect(next, s.opts.retention(), now)
	}
	s.index.ReplaceRetained(indexes, index)
	s.changed.addAll()
	s.set(files)
	s.reportUnread(before)
	s.retired = append(s.retired, old...)
	if err := s.remove(names...); err != nil {
		s.opts.Log.Warn("cannot remove expired messages", "err", err)
	}
}

// cleanUp closes the deleted files that no reader can still be using, and removes the strays.
func (s *keeper) cleanUp(now time.Time) {
	for len(s.retired) > 0 && now.Sub(s.retired[0].deleted).Abs() >= retentionEvery {
		s.retired[0].close()
		s.retired = slices.Delete(s.retired, 0, 1)
	}
	if s.catchUp == nil {
		s.removeStrays()
	}
}

// removeStrays reports whether it has removed any files.
func (s *keeper) removeStrays() bool {
	if len(s.strays) == 0 || s.remove(s.strays...) != nil {
		return false
	}
	s.strays = nil
	return true
}

// remove durably removes the indexes first, because an index without its file means that the file was lost.
func (s *keeper) remove(names ...keptName) error {
	if len(names) == 0 {
		return nil
	}
	for _, base := range []func(keptName) string{keptName.index, keptName.String} {
		for _, name := range names {
			if err := s.opts.FS.Remove(s.path(base(name))); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		if err := s.opts.FS.SyncDir(s.opts.Dir); err != nil {
			return err
		}
	}
	return nil
}

// closeFiles closes all files. The index is reset separately.
func (s *keeper) closeFiles() {
	files := slices.Concat(s.all(), s.retired)
	s.set(nil)
	s.copied, s.retired, s.unreadable, s.strays = 0, nil, nil, nil
	for _, f := range files {
		f.close()
	}
}

// bytes returns the size of the files on the local disk.
func (s *keeper) bytes() (sum int64) {
	for _, f := range s.all() {
		if !f.offloaded() {
			sum += f.Bytes
		}
	}
	return sum
}

// unfinishedBytes returns the local disk space that unfinished work takes.
func (s *keeper) unfinishedBytes() (sum int64) {
	for _, f := range s.all() {
		sum += f.unfinished.Load()
	}
	return sum
}

// LocalBytes returns the size of the log and the retained messages on the local disk.
func (s *Shard) LocalBytes() int64 { return s.log.Bytes() + s.keeper.bytes() }

// filesBefore returns the number of files that start at or before pos.
func filesBefore(files []*keptFile, pos int64) int {
	return sort.Search(len(files), func(i int) bool { return files[i].From > pos })
}

// fileAt returns the file that may contain pos, or nil.
func (s *keeper) fileAt(pos int64) *keptFile {
	files := s.all()
	if n := filesBefore(files, pos); n > 0 && pos < files[n-1].To {
		return files[n-1]
	}
	return nil
}

// readRetained retries a log read that failed with seglog.ErrCompacted by calling read on the
// file for pos. It returns err unchanged for any other error, or if the message was not retained.
func (s *keeper) readRetained(err error, pos int64, read func(*retained.File) error) error {
	f := s.fileAt(pos)
	if f == nil || !errors.Is(err, seglog.ErrCompacted) {
		return err
	}
	found := read(f.File)
	if errors.Is(found, retained.ErrDamaged) {
		s.reportDamage(f.name, found)
	}
	if errors.Is(found, retained.ErrNotFound) || errors.Is(found, fs.ErrClosed) {
		return err
	}
	return found
}

// LostError is returned for a retained message that a placeholder has replaced.
type LostError struct{ Offset int64 }

func (e LostError) Error() string {
	return fmt.Sprintf("the message at offset %d was lost in a damaged file", e.Offset)
}

// Retained returns the message at pos, whose segment has been deleted. It returns seglog.ErrCompacted if no such message
// was retained. It returns a LostError instead of a placeholder, whose copy would get a valid checksum.
func (s *Shard) Retained(pos int64) (v message.View, err error) {
	err = s.keeper.readRetained(seglog.ErrCompacted, pos, func(f *retained.File) (err error) {
		b, err := f.Message(pos)
		if err == nil {
			v, err = parseAt(b, pos)
		}
		return err
	})
	if err == nil && IsPlaceholder(v) {
		return nil, LostError{v.QueueOffset()}
	}
	return v, err
}
