package vfs

import "golang.org/x/sys/unix"

// maxFolio is the size of the largest unit of the page cache.
const maxFolio = 2 << 20

// StopReadAhead prepares a preallocated file for small appends from offset end on. A read that misses the cache would
// otherwise load the empty space after end as well, in large folios. Linux marks a whole folio as dirty, so each later
// append of a kilobyte would count as a write of up to 2 MiB, and each sync would walk all of it.
//
// The call is only advice, so it reports no error.
func StopReadAhead(f File, end int64) {
	if o, ok := f.(osFile); ok {
		_ = unix.Fadvise(int(o.Fd()), 0, 0, unix.FADV_RANDOM)
		_ = unix.Fadvise(int(o.Fd()), end&^(maxFolio-1), 0, unix.FADV_DONTNEED) // what earlier reads have loaded
	}
}

// ResumeReadAhead undoes StopReadAhead for a file that is complete.
func ResumeReadAhead(f File) {
	if o, ok := f.(osFile); ok {
		_ = unix.Fadvise(int(o.Fd()), 0, 0, unix.FADV_NORMAL)
	}
}

// Prefetch starts to load the bytes from offset from up to offset to into the page cache, and nothing beyond them.
func Prefetch(f File, from, to int64) {
	if o, ok := f.(osFile); ok {
		_ = unix.Fadvise(int(o.Fd()), from, to-from, unix.FADV_WILLNEED)
	}
}
