package vfs

// This file reads and sends data from the page cache with raw system calls, which do not wake the
// runtime's monitor thread (docs/adr/0017-pulls-leave-from-the-page-cache.md).

// ReadLikelyCached is like f.ReadAt, but is optimized for data that is probably in the page cache.
func ReadLikelyCached(f File, p []byte, off int64) (int, error) {
	o, ok := f.(osFile)
	if !ok {
		return f.ReadAt(p, off)
	}
	n := o.readCached(p, off)
	if n > 0 && n == len(p) {
		return n, nil
	}
	rest, err := o.ReadAt(p[n:], off+int64(n))
	return n + rest, err
}

// Extent is a range of a file that can be sent from the page cache to a socket without copying. The
// zero Extent is empty.
type Extent struct {
	file osFile
	off  int64
	size int
	// Growing indicates that the file is still being written. On XFS a read may then block on the
	// writer, so SendTo uses an ordinary system call that notifies the Go scheduler.
	Growing bool
}

// ExtentOf returns the Extent for bytes that ReadLikelyCached has just read. The bytes must never
// change, because the socket references their pages until the peer has received them. The Extent is
// empty unless the most recent cached read, of any file, hit the page cache.
func ExtentOf(f File, off int64, size int) Extent {
	o, ok := f.(osFile)
	if !ok || !lastReadCached() {
		return Extent{}
	}
	return Extent{file: o, off: off, size: size}
}

// Len returns the size of e in bytes.
func (e Extent) Len() int { return e.size }

// SendTo writes as much of e as possible to a non-blocking socket and returns the number of bytes written.
// It reports no errors, even if the file is closed; the caller writes the remainder from its own copy.
func (e Extent) SendTo(socket uintptr) int {
	if e.size == 0 {
		return 0
	}
	return e.send(socket)
}
