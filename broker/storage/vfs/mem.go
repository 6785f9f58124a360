package vfs

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"sort"
	"strings"
	"sync"
)

// sector is the unit that a torn write keeps or loses.
const sector = 512

// Mem is an in-memory file system that tracks which changes are durable. SyncDir makes directory
// entries durable, and Sync makes file contents durable.
type Mem struct {
	mu struct {
		sync.Mutex
		names    map[string]*memNode // current directory entries
		durable  map[string]*memNode // directory entries that survive a crash
		locks    map[string]bool
		capacity int64
		foreign  int64
	}
}

// ErrNoSpace is returned when a write would exceed the capacity of a Mem.
var ErrNoSpace = fmt.Errorf("vfs: no space left on device")

type memNode struct {
	data   []byte
	synced []byte       // contents as of the last Sync
	dirty  map[int]bool // sectors written since the last Sync
}

// NewMem returns an empty in-memory file system.
func NewMem() *Mem {
	m := &Mem{}
	m.mu.names, m.mu.durable, m.mu.locks = map[string]*memNode{}, map[string]*memNode{}, map[string]bool{}
	return m
}

// SetCapacity limits the total size of all files, in bytes; 0 means no limit. Writes that would
// exceed it fail with ErrNoSpace. It may be called while the files are in use.
func (m *Mem) SetCapacity(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.capacity = bytes
}

// SetForeign makes a file system with a capacity report a larger size, as if other programs used the given bytes.
func (m *Mem) SetForeign(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.foreign = bytes
}

// Capacity returns the limit that SetCapacity set.
func (m *Mem) Capacity() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.capacity
}

// Crash returns a copy of m as a power loss would leave it. Directory changes that were not synced are
// undone. Of the sectors written since a file's last Sync, a random subset chosen by rng survives.
func (m *Mem) Crash(rng *rand.Rand) *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	after := NewMem()
	after.mu.capacity = m.mu.capacity
	for _, name := range sortedNames(m.mu.durable) {
		node := m.mu.durable[name].crash(rng)
		after.mu.names[name], after.mu.durable[name] = node, node
	}
	return after
}

// Kill returns m as it would be after the process was killed: all writes are still visible,
// unsynced data is still unsynced, and no locks are held. The result shares its files with m, so m
// must not be written to afterward.
func (m *Mem) Kill() *Mem {
	m.mu.Lock()
	defer m.mu.Unlock()
	after := NewMem()
	after.mu.capacity = m.mu.capacity
	maps.Copy(after.mu.names, m.mu.names)
	maps.Copy(after.mu.durable, m.mu.durable)
	return after
}

func sortedNames(nodes map[string]*memNode) []string {
	names := make([]string, 0, len(nodes))
	for n := range nodes {
		names = append(names, n)
	}
	sort.Strings(names)
	return names
}

func (n *memNode) crash(rng *rand.Rand) *memNode {
	size := len(n.synced)
	if len(n.data) > size && rng.IntN(2) == 0 {
		size = len(n.data)
	}
	if len(n.data) < size && rng.IntN(2) == 0 {
		size = len(n.data)
	}
	out := make([]byte, size)
	copy(out, n.synced)
	var dirty []int
	for s := range n.dirty {
		dirty = append(dirty, s)
	}
	sort.Ints(dirty)
	for _, s := range dirty {
		from, to := s*sector, min((s+1)*sector, size, len(n.data))
		if from < to && rng.IntN(2) == 0 {
			copy(out[from:to], n.data[from:to])
		}
	}
	return &memNode{data: out, synced: append([]byte(nil), out...), dirty: map[int]bool{}}
}

// sync makes the file's dirty sectors and length durable.
func (n *memNode) sync() {
	size := len(n.data)
	if size < len(n.synced) {
		n.synced = n.synced[:size:size]
	} else if more := size - len(n.synced); more > 0 {
		n.synced = append(n.synced, make([]byte, more)...)
	}
	for s := range n.dirty {
		if from, to := s*sector, min((s+1)*sector, size); from < to {
			copy(n.synced[from:to], n.data[from:to])
		}
	}
	clear(n.dirty)
}

type memFile struct {
	m      *Mem
	n      *memNode
	closed bool // guarded by m.mu
}

// Create implements FS.
func (m *Mem) Create(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := &memNode{dirty: map[int]bool{}}
	m.mu.names[filepath.Clean(name)] = n
	return &memFile{m: m, n: n}, nil
}

// Open implements FS.
func (m *Mem) Open(name string) (File, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, ok := m.mu.names[filepath.Clean(name)]
	if !ok {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return &memFile{m: m, n: n}, nil
}

// OpenRead implements FS.
func (m *Mem) OpenRead(name string) (File, error) { return m.Open(name) }

// Remove implements FS.
func (m *Mem) Remove(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, ok := m.mu.names[filepath.Clean(name)]; !ok {
		return &fs.PathError{Op: "remove", Path: name, Err: fs.ErrNotExist}
	}
	delete(m.mu.names, filepath.Clean(name))
	return nil
}

// Rename implements FS.
func (m *Mem) Rename(from, to string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, ok := m.mu.names[filepath.Clean(from)]
	if !ok {
		return &fs.PathError{Op: "rename", Path: from, Err: fs.ErrNotExist}
	}
	delete(m.mu.names, filepath.Clean(from))
	m.mu.names[filepath.Clean(to)] = n
	return nil
}

// MkdirAll implements FS; directories are implied.
func (m *Mem) MkdirAll(string) error { return nil }

// List implements FS.
func (m *Mem) List(dir string) ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var names []string
	for name := range m.mu.names {
		if filepath.Dir(name) == filepath.Clean(dir) {
			names = append(names, filepath.Base(name))
		}
	}
	sort.Strings(names)
	return names, nil
}

// SyncDir implements FS.
func (m *Mem) SyncDir(dir string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	prefix := filepath.Clean(dir)
	for name := range m.mu.durable {
		if filepath.Dir(name) == prefix && m.mu.names[name] == nil {
			delete(m.mu.durable, name)
		}
	}
	for name, n := range m.mu.names {
		if filepath.Dir(name) == prefix {
			m.mu.durable[name] = n
		}
	}
	return nil
}

// Usage implements FS.
func (m *Mem) Usage(string) (total, free int64, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.capacity == 0 {
		return 1 << 40, 1 << 40, nil
	}
	return m.mu.capacity + m.mu.foreign, m.mu.capacity - m.usedLocked(), nil
}

func (m *Mem) usedLocked() (sum int64) {
	for _, n := range m.mu.names {
		sum += int64(len(n.data))
	}
	return sum
}

// Lock implements FS.
func (m *Mem) Lock(name string) (io.Closer, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.locks[name] {
		return nil, ErrLocked
	}
	m.mu.locks[name] = true
	return unlock{m, name}, nil
}

type unlock struct {
	m    *Mem
	name string
}

func (u unlock) Close() error {
	u.m.mu.Lock()
	defer u.m.mu.Unlock()
	delete(u.m.mu.locks, u.name)
	return nil
}

// Used returns the total size of all files, in bytes.
func (m *Mem) Used() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.usedLocked()
}

// Names lists all visible files below dir, with forward slashes.
func (m *Mem) Names(dir string) []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	var names []string
	for _, n := range sortedNames(m.mu.names) {
		if strings.HasPrefix(n, filepath.Clean(dir)+string(filepath.Separator)) {
			names = append(names, filepath.ToSlash(n))
		}
	}
	return names
}

// Flip simulates corruption by inverting one bit in both the current and the durable contents of a file.
func (m *Mem) Flip(name string, offset int64, bit uint) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, ok := m.mu.names[filepath.Clean(name)]
	if !ok || offset >= int64(len(n.data)) {
		return &fs.PathError{Op: "flip", Path: name, Err: fs.ErrNotExist}
	}
	n.data[offset] ^= 1 << bit
	if offset < int64(len(n.synced)) {
		n.synced[offset] ^= 1 << bit
	}
	return nil
}

func (f *memFile) ReadAt(p []byte, off int64) (int, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return 0, fs.ErrClosed
	}
	if off >= int64(len(f.n.data)) {
		return 0, io.EOF
	}
	n := copy(p, f.n.data[off:])
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (f *memFile) WriteAt(p []byte, off int64) (int, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return 0, fs.ErrClosed
	}
	if err := f.growLocked(off + int64(len(p))); err != nil {
		return 0, err
	}
	copy(f.n.data[off:], p)
	for s := int(off) / sector; s*sector < int(off)+len(p); s++ {
		f.n.dirty[s] = true
	}
	return len(p), nil
}

func (f *memFile) growLocked(size int64) error {
	more := size - int64(len(f.n.data))
	if more <= 0 {
		return nil
	}
	if f.m.mu.capacity > 0 && f.m.usedLocked()+more > f.m.mu.capacity {
		return ErrNoSpace
	}
	for s := len(f.n.data) / sector; int64(s*sector) < size; s++ {
		f.n.dirty[s] = true // these zeros replace any data from before a truncation
	}
	f.n.data = append(f.n.data, make([]byte, more)...)
	return nil
}

// Close closes the file. As with a real file, later operations fail.
func (f *memFile) Close() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	f.closed = true
	return nil
}

func (f *memFile) Sync() error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	f.n.sync()
	return nil
}

func (f *memFile) Size() (int64, error) {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return 0, fs.ErrClosed
	}
	return int64(len(f.n.data)), nil
}

func (f *memFile) Truncate(size int64) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	if size <= int64(len(f.n.data)) {
		f.n.data = f.n.data[:size:size]
		return nil
	}
	return f.growLocked(size)
}

func (f *memFile) Allocate(size int64) error {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	if f.closed {
		return fs.ErrClosed
	}
	return f.growLocked(size)
}

// Zero only allocates, because new space in a memFile is already zeroed.
func (f *memFile) Zero(_, to int64) error { return f.Allocate(to) }
