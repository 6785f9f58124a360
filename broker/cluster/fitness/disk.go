package fitness

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

const (
	// minInodes is enough for the files of a few new segments.
	minInodes = 16
	// minBlocks distinguishes a lack of inodes from a full disk, on a file system that makes inodes from its free blocks.
	minBlocks = 256
	// overdueSamples is how many samples in a row must find that no probe has ended. They are counted instead of the time, so that a
	// process that was suspended as a whole is not stuck.
	overdueSamples = 10
)

// A diskWatch probes the disk in a separate goroutine, because any call to a disk can hang.
type diskWatch struct {
	latest atomic.Pointer[Sample] // the result of a probe
	missed atomic.Int64           // samples since then
}

func (w *diskWatch) start(probe func() Sample) (stop func()) {
	stopProbing := rpc.Repeat(sampleInterval, func(time.Time) {
		w.latest.Store(new(probe()))
		w.missed.Store(0)
	})
	return func() { go stopProbing() } // it waits for the probe
}

// sample returns the disk's faults without waiting.
func (w *diskWatch) sample() (s Sample) {
	if latest := w.latest.Load(); latest != nil {
		s = *latest
	}
	s.Stuck = w.missed.Add(1) >= overdueSamples
	return s
}

// A diskProbe belongs to the goroutine of a diskWatch.
type diskProbe struct {
	set  *groups.Set
	logs knownDirs
}

func (p *diskProbe) run() (s Sample) {
	p.set.MeasureDisk()
	s.Unwritable = unwritable(filepath.Join(p.set.Dir, "LOCK"))
	for _, b := range p.set.All() {
		s.Unwritable = p.logs.lost(b.LogDir()) || s.Unwritable
		s.Inodes = s.Inodes || outOfInodes(b.Dir)
	}
	return s
}

// knownDirs holds directories as they were first seen, by path.
type knownDirs map[string]fs.FileInfo

// lost reports whether a directory has been deleted or replaced. Writes to its open files still succeed, but no restart would find them.
func (k knownDirs) lost(dir string) bool {
	info, err := os.Stat(dir)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	if k[dir] == nil {
		k[dir] = info
	}
	return !os.SameFile(k[dir], info)
}

// unwritable reports whether a file's disk has failed. It writes nothing, and can detect the failure before a send does.
func unwritable(file string) bool {
	f, err := platform.OpenFile(file, os.O_WRONLY, 0)
	if err == nil {
		_ = f.Close()
	}
	return platform.Is(err, syscall.EROFS, syscall.EIO)
}

func outOfInodes(dir string) bool {
	d, err := platform.DiskOf(dir)
	return err == nil && d.Inodes > 0 && d.FreeInodes < minInodes && d.Available >= minBlocks
}
