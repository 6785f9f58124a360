// Package reserve keeps disk space for the work that must continue on a full disk (ADR 39).
//
// The space is a preallocated file, because the trail and other programs would take a margin of free space. The replicas
// on one file system share it. A replica asks Room before it accepts work. A write that then finds the disk full calls
// Draw, which shortens the file, and tries again. Freed space refills the file before sends can use it.
//
// The package has no goroutines, and a Reserve is safe for concurrent use. The file's contents are never read, so errors
// only make the reserve smaller.
//
// In broker/replica/shard, admission.go classifies work, and disk_space.go admits it (ADR 39).
package reserve

import (
	"errors"
	"io/fs"
	"path/filepath"
	"sync"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// FileName is the name of the file that holds the space.
const FileName = "reserve"

const (
	drawBytes   = 1 << 20  // the smallest step by which the file shrinks, unless segments are tiny
	refillBytes = 64 << 20 // the largest step by which it grows, because tmpfs clears the pages while the caller waits
	startBytes  = 4 << 20  // free space that Open provides for the small files that a node writes when it starts
	refillPause = 20       // calls of Refill that are skipped after a failure
	unlimited   = 1 << 60  // the free space of a file system that does not report it
)

// Reserve is the reserved space of one file system.
type Reserve struct {
	disk    vfs.FS
	dir     string
	segment int64

	mu     sync.Mutex
	claims map[string]Claim
	size   int64 // of the file
	peak   int64 // its size before it was drawn on
	quota  bool  // a write failed although the file system reports free space
	pause  int   // see refillPause
}

// A Claim describes one replica's needs.
type Claim struct {
	Bytes  int64 // size of its files
	Copies bool  // it may have to copy messages out of a segment before it can delete the segment
}

// Open returns the reserve in dir, for logs with the given segment size. The caller must have locked the directory.
func Open(disk vfs.FS, dir string, segmentBytes int64) *Reserve {
	r := New(disk, dir, segmentBytes)
	r.Measure()
	if lack := min(startBytes, r.size/16) - r.free(); lack > 0 {
		r.resize(r.size - lack)
	}
	return r
}

// New is like Open, but does no I/O. The reserve counts as empty until Measure is called.
func New(disk vfs.FS, dir string, segmentBytes int64) *Reserve {
	return &Reserve{disk: disk, dir: dir, segment: segmentBytes, claims: map[string]Claim{}}
}

func (r *Reserve) name() string { return filepath.Join(r.dir, FileName) }

// Measure reads the file's size, which changes if an operator deletes the file.
func (r *Reserve) Measure() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.measure()
}

func (r *Reserve) measure() {
	r.size = 0
	if f, err := r.disk.OpenRead(r.name()); err == nil {
		r.size, _ = f.Size()
		f.Close()
	}
	r.peak = max(r.peak, r.size)
}

// Claim records a replica's needs.
func (r *Reserve) Claim(replica string, c Claim) {
	r.mu.Lock()
	defer r.mu.Unlock()
	needsLess := r.claims[replica].Copies && !c.Copies
	r.claims[replica] = c
	if needsLess {
		r.peak = min(r.peak, r.budget(r.free()).needed)
		r.resize(min(r.size, r.peak))
	}
}

// Leave forgets a replica. The file keeps its size, for the next start.
func (r *Reserve) Leave(replica string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.claims, replica)
}

// Room returns the space for each class of work, in a log that has allocated bytes left in its own files.
func (r *Reserve) Room(allocated int64) Room {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.budget(r.free()).room(allocated)
}

// Spare returns the free space that remains once the reserve is whole.
func (r *Reserve) Spare() int64 { return r.Room(0)[Sends] }

// Shares returns the space that other programs and the trail use, and the size of the disk divided by the number of its replicas.
func (r *Reserve) Shares() (foreign, part int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	total, _, _ := r.disk.Usage(r.dir) // after an error, nothing is known to be used
	used := total - r.free() - r.size
	for _, c := range r.claims {
		used -= c.Bytes
	}
	return max(used, 0), total / int64(max(len(r.claims), 1))
}

// Lacks returns how much freed space the reserve would take before sends get any.
func (r *Reserve) Lacks() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.budget(r.free()).target - r.size
}

// Refill grows the file toward its target, as far as the disk allows. Call it often.
func (r *Reserve) Refill() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pause > 0 {
		r.pause--
		return
	}
	b := r.budget(r.free())
	want := min(b.target, r.size+min(b.free-b.headroom, refillBytes))
	if r.quota { // only an allocation shows whether there is space again
		want = r.peak + b.headroom
	}
	if want <= r.size {
		return
	}
	if !r.resize(want) {
		r.pause = refillPause
		return
	}
	if r.quota {
		r.quota = false
		r.resize(r.peak)
	}
	r.peak = max(r.peak, r.size)
}

// Draw releases space after a write has found the disk full. It reports whether there was any, so that a retry may succeed.
func (r *Reserve) Draw() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.quota = r.quota || r.free() > r.segment
	return r.release()
}

// drawForName is like Draw for a directory entry, whose failure says nothing about the space for data.
func (r *Reserve) drawForName() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.release()
}

func (r *Reserve) release() bool {
	r.measure()
	return r.size > 0 && r.resize(max(r.size-min(drawBytes, r.segment/32), 0))
}

func (r *Reserve) free() int64 {
	total, free, err := r.disk.Usage(r.dir)
	switch {
	case r.quota:
		return 0
	case err != nil || total == 0:
		return unlimited
	}
	return min(free, unlimited)
}

// resize sets the file's size, and reports whether it succeeded.
func (r *Reserve) resize(size int64) bool {
	f, err := r.disk.Open(r.name())
	if errors.Is(err, fs.ErrNotExist) {
		r.size = 0
		f, err = r.disk.Create(r.name())
	}
	if err != nil {
		return false
	}
	defer f.Close()
	if size <= r.size {
		err = f.Truncate(size)
	} else if err = f.Allocate(size); err != nil {
		_ = f.Truncate(r.size) // ext4 keeps a partial allocation
	}
	if err == nil {
		r.size = size
	}
	return err == nil
}
