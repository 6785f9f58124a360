package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
)

// version changes whenever the result of list does.
func (s *keeper) version() uint64 { return s.changes }

// list returns the files for a snapshot manifest. It fails if one is missing, because the receiver discards its own.
func (s *keeper) list() (out []manifestFile, err error) {
	if missing := s.missing.Load(); missing != nil {
		return nil, *missing
	}
	// A replica that has just started can be elected before it has looked for gaps. The wait is limited, because its state may only be
	// behind its files, and catching up may need this snapshot.
	if s.ticks <= 2*maxReportAge {
		if err := s.gap(); err != nil {
			return nil, err
		}
	}
	for _, f := range s.settled() {
		out = append(out, manifestFile{f.name.String(), f.Bytes})
	}
	return out, nil
}

// piece reads part of the first file that matches, for a snapshot or a backup.
func (s *keeper) piece(matches func(*keptFile) bool, dst []byte, off int64) error {
	s.fetched.Store(s.opts.Now().UnixMilli())
	for _, f := range s.all() {
		if !matches(f) {
			continue
		}
		if off == 0 { // verify the file first, so that corruption does not spread
			if err := f.Verify(); err != nil {
				s.reportDamage(f.name, err)
				return err
			}
		}
		return f.ReadRaw(dst, off)
	}
	return ErrFileGone
}

// checkIncoming verifies the retained messages of a fetched snapshot and builds their sidecars. It removes the files
// that only an earlier snapshot listed.
func (s *keeper) checkIncoming(k *check, known *catalog.State) error {
	dir, listed := s.log.IncomingDir(), map[keptName]bool{}
	for _, want := range k.Letters {
		name, ok := parseKept(want.Name)
		listed[name] = true
		if !ok || name.segment >= k.First {
			return fmt.Errorf("%w: invalid file %q: the name must identify a segment before %d", errIncoming, want.Name, k.First)
		}
		f, err := retained.Open(s.opts.FS, filepath.Join(dir, want.Name))
		if err == nil {
			err = errors.Join(indexKept(f, name, queue.New(s.opts.FS, dir, s.opts.Log), known), f.Close())
		}
		if errors.Is(err, retained.ErrDamaged) || errors.Is(err, fs.ErrNotExist) {
			err = fmt.Errorf("%w: %w", errIncoming, err)
		}
		if err != nil {
			return err
		}
	}
	names, err := s.opts.FS.List(dir)
	for _, base := range names {
		if name, ok := parseKept(base); ok && !listed[name] {
			err = errors.Join(err, s.opts.FS.Remove(filepath.Join(dir, base)))
		}
	}
	return err
}
