package retained

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"path/filepath"
	"sort"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// File format, little endian, with sizes in bytes:
//
//	messages: concatenated in position order
//	table:    { position 8 | size 4 | CRC-32C of the message 4 } per message
//	tail:     magic 8 | segment 8 | segment end time, ms 8 | message count 8 |
//	          CRC-32C of table and tail 4 | zero 4
const (
	magic           = 0x315450454b525443
	tableEntryBytes = 16
	tailBytes       = 40
	maxBufferBytes  = 1 << 20
	// MaxMessages is the maximum number of messages in a file. No segment can hold more.
	MaxMessages = 1 << 26
)

// ErrNotFound indicates that the file has no message at the requested position.
var ErrNotFound = errors.New("no retained message at this position")

// ErrDamaged indicates that a file is corrupt.
var ErrDamaged = errors.New("retained message file is damaged")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type location struct {
	pos int64 // log position
	at  int64 // file offset
	sum uint32
}

// Writer writes a new file.
type Writer struct {
	fs        vfs.FS
	name      string
	file      vfs.File
	buffer    []byte
	at        int64 // file offset of the buffer
	locations []location
}

// Create starts writing to a temporary file, which Finish renames to name.
func Create(fs vfs.FS, name string) (*Writer, error) {
	f, err := fs.Create(name + ".tmp")
	if err != nil {
		return nil, err
	}
	return &Writer{fs: fs, name: name, file: f}, nil
}

// Add appends a message. Positions must be increasing.
func (w *Writer) Add(pos int64, message []byte) error {
	w.locations = append(w.locations, location{pos, w.at + int64(len(w.buffer)), crc32.Checksum(message, castagnoli)})
	w.buffer = append(w.buffer, message...)
	if len(w.buffer) < maxBufferBytes {
		return nil
	}
	return w.flush()
}

// Len returns the number of messages added.
func (w *Writer) Len() int { return len(w.locations) }

func (w *Writer) flush() error {
	_, err := w.file.WriteAt(w.buffer, w.at)
	w.at += int64(len(w.buffer))
	w.buffer = w.buffer[:0]
	return err
}

// Write writes the remaining messages, the table and the tail, and syncs the file. ended is the
// segment's end time, in Unix milliseconds.
func (w *Writer) Write(segment uint64, ended int64) error {
	le := binary.LittleEndian
	end := w.at + int64(len(w.buffer))
	table := make([]byte, 0, len(w.locations)*tableEntryBytes+tailBytes)
	for i, p := range w.locations {
		next := end
		if i+1 < len(w.locations) {
			next = w.locations[i+1].at
		}
		table = le.AppendUint32(le.AppendUint32(le.AppendUint64(table, uint64(p.pos)), uint32(next-p.at)), p.sum)
	}
	for _, v := range []uint64{magic, segment, uint64(ended), uint64(len(w.locations))} {
		table = le.AppendUint64(table, v)
	}
	table = le.AppendUint64(table, uint64(crc32.Checksum(table, castagnoli)))
	w.buffer = append(w.buffer, table...)
	err := w.flush()
	if err != nil {
		return err
	}
	return w.file.Sync()
}

// Finish closes the file and durably renames it to its final name. Call it after Write.
func (w *Writer) Finish() error {
	err := errors.Join(w.file.Close(), w.fs.Rename(w.name+".tmp", w.name))
	if err != nil {
		return err
	}
	return w.fs.SyncDir(filepath.Dir(w.name))
}

// Abandon closes and removes the temporary file.
func (w *Writer) Abandon() error { return errors.Join(w.file.Close(), w.fs.Remove(w.name+".tmp")) }

// File is an open file of retained messages.
type File struct {
	Segment uint64
	Ended   int64 // the segment's end time, in Unix milliseconds
	Bytes   int64
	Sum     uint32 // checksum of the table and tail; identifies the file's contents

	file      vfs.File
	locations []location
	end       int64 // file offset at which the messages end
}

// Open opens a file and reads its table. It returns ErrDamaged if the table or tail is invalid.
func Open(fs vfs.FS, name string) (*File, error) {
	f, err := fs.OpenRead(name)
	if err != nil {
		return nil, err
	}
	k := &File{file: f}
	err = k.read()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", name, err), f.Close())
	}
	return k, nil
}

func (f *File) read() (err error) {
	f.Bytes, err = f.file.Size()
	if err != nil {
		return err
	}
	le, tail := binary.LittleEndian, make([]byte, tailBytes)
	if f.Bytes < tailBytes {
		return fmt.Errorf("%w: too short (%d bytes)", ErrDamaged, f.Bytes)
	}
	_, err = f.file.ReadAt(tail, f.Bytes-tailBytes)
	if err != nil {
		return err
	}
	n := int64(le.Uint64(tail[24:]))
	f.end = f.Bytes - tailBytes - n*tableEntryBytes
	if le.Uint64(tail) != magic || n < 0 || n > MaxMessages || f.end < 0 {
		return fmt.Errorf("%w: invalid tail", ErrDamaged)
	}
	table := make([]byte, n*tableEntryBytes, n*tableEntryBytes+tailBytes)
	_, err = f.file.ReadAt(table, f.end)
	if err != nil && n > 0 {
		return err
	}
	f.Sum = crc32.Update(crc32.Checksum(table, castagnoli), castagnoli, tail[:32])
	if le.Uint64(tail[32:]) != uint64(f.Sum) {
		return fmt.Errorf("%w: table checksum mismatch", ErrDamaged)
	}
	f.Segment, f.Ended = le.Uint64(tail[8:]), int64(le.Uint64(tail[16:]))
	f.locations = make([]location, n)
	at := int64(0)
	for i := range f.locations {
		f.locations[i] = location{int64(le.Uint64(table)), at, le.Uint32(table[12:])}
		at += int64(le.Uint32(table[8:]))
		table = table[tableEntryBytes:]
	}
	if at != f.end {
		return fmt.Errorf("%w: the messages take %d bytes, but the sizes in the table add up to %d", ErrDamaged, f.end, at)
	}
	return nil
}

// Close closes the file. Later reads return fs.ErrClosed.
func (f *File) Close() error { return f.file.Close() }

// First returns the position of the first message, or false if the file has none.
func (f *File) First() (pos int64, ok bool) {
	if len(f.locations) == 0 {
		return 0, false
	}
	return f.locations[0].pos, true
}

// Len returns the number of messages in the file.
func (f *File) Len() int { return len(f.locations) }

// find returns the location and size of the message that contains position pos.
func (f *File) find(pos int64) (p location, size int64, err error) {
	i := sort.Search(len(f.locations), func(i int) bool { return f.locations[i].pos > pos }) - 1
	if i < 0 {
		return p, 0, ErrNotFound
	}
	p = f.locations[i]
	size = f.size(i)
	if pos >= p.pos+size {
		return p, 0, ErrNotFound
	}
	return p, size, nil
}

func (f *File) size(i int) int64 {
	if i+1 < len(f.locations) {
		return f.locations[i+1].at - f.locations[i].at
	}
	return f.end - f.locations[i].at
}

// ReadAt fills p with the bytes at log position pos. The range may span messages that were adjacent
// in the log. ReadAt does not verify checksums.
func (f *File) ReadAt(p []byte, pos int64) error {
	if len(p) == 0 {
		return nil
	}
	first, _, err := f.find(pos)
	if err != nil {
		return err
	}
	last, _, err := f.find(pos + int64(len(p)) - 1)
	if err != nil {
		return err
	}
	if last.pos-first.pos != last.at-first.at {
		return ErrNotFound // part of the range was not retained
	}
	_, err = f.file.ReadAt(p, first.at+pos-first.pos)
	return err
}

// Message reads the message that starts at position pos and verifies its checksum.
func (f *File) Message(pos int64) ([]byte, error) {
	p, size, err := f.find(pos)
	if err != nil {
		return nil, err
	}
	if p.pos != pos {
		return nil, ErrNotFound
	}
	return f.message(p, size)
}

func (f *File) message(p location, size int64) ([]byte, error) {
	b := make([]byte, size)
	_, err := f.file.ReadAt(b, p.at)
	if err != nil {
		return nil, err
	}
	if crc32.Checksum(b, castagnoli) != p.sum {
		return nil, fmt.Errorf("%w: checksum mismatch in the message at position %d", ErrDamaged, p.pos)
	}
	return b, nil
}

// Each calls do for every message, in position order. It stops at the first read error, checksum mismatch or error
// from do.
func (f *File) Each(do func(pos int64, message []byte) error) error {
	for i, p := range f.locations {
		b, err := f.message(p, f.size(i))
		if err == nil {
			err = do(p.pos, b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// ReadRaw fills p from file offset off, as opposed to a log position.
func (f *File) ReadRaw(p []byte, off int64) error {
	_, err := f.file.ReadAt(p, off)
	return err
}
