package vfs

import "time"

// MappedWriter appends many small writes to a file by copying them into a memory mapping. A copy costs about a tenth
// as much as a system call and, like a write, survives a process crash. Until End is called, the file may have
// trailing zeros. The zero value is ready to use. A MappedWriter is not safe for concurrent use.
type MappedWriter struct {
	window     []byte    // mapped part of the file, or nil
	at         int64     // file offset of the window
	preparedAt time.Time // time of the last attempt to prepare the window
	padded     bool      // the file has trailing zeros
}

// WriteAt writes p at offset off, which must be the end of the previous write.
func (c *MappedWriter) WriteAt(f File, p []byte, off int64) error {
	if c.ready(f, off, len(p)) {
		return c.copy(p, off)
	}
	_, err := f.WriteAt(p, off)
	return err
}

// End unmaps the file and truncates it to size, the number of bytes written. Call it before closing
// the file or writing to another one.
func (c *MappedWriter) End(f File, size int64) error {
	c.unmap()
	padded := c.padded
	*c = MappedWriter{}
	if !padded {
		return nil
	}
	return f.Truncate(size)
}
