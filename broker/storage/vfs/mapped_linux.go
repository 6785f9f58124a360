package vfs

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	windowBytes      = 256 << 10
	prefaultInterval = time.Second
)

var mappingUnsupported atomic.Bool // set if the kernel is older than Linux 5.14

// ready prepares the window and reports whether n bytes can be copied to offset off without waiting
// for the disk. A page fault blocks one of the Go scheduler's Ps, whereas a system call releases
// it. ready therefore prefaults the whole window for writing, and repeats that every second because
// writeback makes pages read-only again.
func (c *MappedWriter) ready(f File, off int64, n int) bool {
	o, ok := f.(osFile)
	if !ok || n > windowBytes/2 || mappingUnsupported.Load() {
		return false
	}
	now := time.Now()
	fresh := now.Sub(c.preparedAt) < prefaultInterval
	inside := off >= c.at && off+int64(n) <= c.at+int64(len(c.window))
	if fresh && (inside || c.window == nil) {
		return inside // false if the last attempt to map a window failed
	}
	c.preparedAt = now
	if !inside && !c.mapWindow(o, off) {
		return false
	}
	err := unix.Madvise(c.window, unix.MADV_POPULATE_WRITE)
	if err == nil {
		return true
	}
	mappingUnsupported.CompareAndSwap(false, err == unix.EINVAL)
	c.unmap()
	return false
}

// mapWindow maps a window that contains offset off. It allocates the blocks first, so that a full disk
// causes an error here instead of a fault later.
func (c *MappedWriter) mapWindow(o osFile, off int64) bool {
	c.unmap()
	c.padded = true
	at := off &^ int64(unix.Getpagesize()-1)
	if o.Allocate(at+windowBytes) != nil {
		return false
	}
	window, err := unix.Mmap(int(o.Fd()), at, windowBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return false
	}
	c.window, c.at = window, at
	return true
}

func (c *MappedWriter) unmap() {
	if c.window != nil {
		_ = unix.Munmap(c.window)
		c.window = nil
	}
}

// copy copies p into the window. A disk error arrives as a memory fault, which copy converts to an error.
func (c *MappedWriter) copy(p []byte, off int64) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if fault := recover(); fault != nil {
			err = fmt.Errorf("vfs: write to a mapped file: %v", fault)
		}
	}()
	copy(c.window[off-c.at:], p)
	return nil
}
