package vfs

// Bytes in the page cache are read and sent with calls that do not wake the runtime's monitor thread
// (docs/adr/0017-pulls-leave-from-the-page-cache.md).

// ReadLikelyCached is f.ReadAt for bytes that are mostly in the page cache.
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

// Extent is a range of a file that a socket can take from the page cache without a copy. The zero Extent is empty.
type Extent struct {
	file osFile
	off  int64
	size int
	// Growing says that the file is still written. On XFS a reader then waits for the writer, so the scheduler is told.
	Growing bool
}

// ExtentOf names bytes that ReadLikelyCached has just read, and that never change: the socket refers to their pages
// until its peer has them. The Extent is empty unless the last such read, of any file, was from the page cache.
func ExtentOf(f File, off int64, size int) Extent {
	o, ok := f.(osFile)
	if !ok || !cacheAnswers() {
		return Extent{}
	}
	return Extent{file: o, off: off, size: size}
}

// Len is the number of bytes.
func (e Extent) Len() int { return e.size }

// SendTo writes the start of e to a non-blocking socket, and gives the bytes written. It reports no error, not even
// that the file was closed: the caller writes the rest from its own copy.
func (e Extent) SendTo(socket uintptr) int {
	if e.size == 0 {
		return 0
	}
	return e.send(socket)
}
