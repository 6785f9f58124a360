package retained

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"sort"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const (
	tailMagic       = 0x315450454b525443
	headerMagic     = 0x325450454b525443
	liteMagic       = 0x335450454b525443 // replaces headerMagic if Info.Lite is set
	tableEntryBytes = 16
	tailBytes       = 40
	headerBytes     = 64
	blockBytes      = 256 * tableEntryBytes // the part of the table that one lookup reads
	// MessageOverhead is the space that a message takes in addition to its own size.
	MessageOverhead = tableEntryBytes
	// MaxMessages is the maximum number of messages in a file. No segment can hold more.
	MaxMessages = 1 << 26
)

// Ext and IndexExt are the name extensions of a file with a header and of its index.
const (
	Ext      = ".kept"
	IndexExt = ".kix"
)

// ErrNotFound indicates that the file has no message at the requested position.
var ErrNotFound = errors.New("no retained message at this position")

// ErrDamaged indicates that a file is corrupt.
var ErrDamaged = errors.New("retained message file is damaged")

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

// Info describes the part of the log that a file's messages come from.
type Info struct {
	Segment      uint64 // the last segment
	Began, Ended int64  // end times of the first and the last segment, in Unix milliseconds
	From, To     int64  // range of log positions
	// Short selects the format that versions before 11 can read. It covers one segment, and does not store Began, From or To.
	Short bool
	// Lite records that the file has all messages of lite topics in its range, which may be none. It needs the header.
	Lite bool
}

// start returns the file offset of the first message.
func (i *Info) start() int64 {
	if i.Short {
		return 0
	}
	return headerBytes
}

// location is an entry of the table.
type location struct {
	pos       int64 // log position
	at        int64 // file offset
	size, sum uint32
}

// File is an open file of retained messages.
type File struct {
	Info
	Bytes int64
	Sum   uint32 // identifies the file's contents

	file     atomic.Pointer[vfs.File]
	count    int64
	end      int64  // file offset at which the messages end
	tableSum uint32 // checksum of the table, followed by tail
	tail     []byte
	// blocks holds the first location of each block of the table, with the block's checksum. It is nil until needed.
	blocks atomic.Pointer[[]location]
	recent atomic.Pointer[[]location] // the block that was read last
}

// Open opens a file. It returns ErrDamaged if the header or tail is invalid.
func Open(fs vfs.FS, name string) (*File, error) {
	f := &File{}
	if err := f.Reopen(fs, name); err != nil {
		return nil, err
	}
	if err := f.describe(); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: %w", name, err), f.Close())
	}
	return f, nil
}

// Reopen switches to the file's new location in tiered storage. The old handle may still be in use, and is left to the
// garbage collector.
func (f *File) Reopen(fs vfs.FS, name string) error {
	file, err := fs.OpenRead(name)
	if err == nil {
		f.file.Store(&file)
	}
	return err
}

// Handle returns the underlying file.
func (f *File) Handle() vfs.File { return *f.file.Load() }

// describe reads the header or the tail.
func (f *File) describe() (err error) {
	if f.Bytes, err = f.Handle().Size(); err != nil {
		return err
	}
	if f.Bytes < tailBytes {
		return fmt.Errorf("%w: too short (%d bytes)", ErrDamaged, f.Bytes)
	}
	b := make([]byte, min(headerBytes, f.Bytes))
	if err = f.ReadRaw(b, 0); err != nil {
		return err
	}
	number := func(i int) int64 { return int64(le.Uint64(b[8*i:])) }
	var valid bool
	f.Lite = len(b) == headerBytes && number(0) == liteMagic
	if f.Short = len(b) < headerBytes || number(0) != headerMagic && !f.Lite; f.Short {
		f.end = f.Bytes - tailBytes
		if err = f.ReadRaw(b[:tailBytes], f.end); err != nil {
			return err
		}
		f.Began, f.tail, f.tableSum, f.Sum = number(2), b[:32], uint32(number(4)), uint32(number(4))
		valid = number(0) == tailMagic && number(4) == int64(f.Sum)
	} else {
		f.end, f.Began, f.From, f.To = f.Bytes, number(4), number(5), number(6)
		f.tableSum, f.Sum = le.Uint32(b[56:]), le.Uint32(b[60:])
		valid = f.Sum == crc32.Checksum(b[:60], castagnoli)
	}
	f.Segment, f.Ended, f.count = uint64(number(1)), number(2), number(3)
	f.end -= f.count * tableEntryBytes
	if !valid || f.count < 0 || f.count > MaxMessages || f.end < f.start() {
		return fmt.Errorf("%w: invalid header or tail", ErrDamaged)
	}
	if !f.Short {
		return nil
	}
	all, _, err := f.table()
	if n := len(all); n > 0 {
		f.From, f.To = all[0].pos, all[n-1].pos+int64(all[n-1].size)
	}
	return err
}

// CheckLength returns ErrDamaged if the table does not start where the file's length puts it. It reads only one entry.
func (f *File) CheckLength() error {
	if f.count == 0 {
		return nil
	}
	b := make([]byte, tableEntryBytes)
	if err := f.ReadRaw(b, f.end); err != nil {
		return err
	}
	if first, _ := decode(b, 0); first[0].pos < f.From || first[0].pos >= f.To || first[0].size == 0 {
		return fmt.Errorf("%w: it has been cut short, or its table is corrupt", ErrDamaged)
	}
	return nil
}

// table reads and verifies the whole table.
func (f *File) table() (all []location, encoded []byte, err error) {
	encoded = make([]byte, f.count*tableEntryBytes)
	if err := f.ReadRaw(encoded, f.end); err != nil && f.count > 0 {
		return nil, nil, err
	}
	if crc32.Update(crc32.Checksum(encoded, castagnoli), castagnoli, f.tail) != f.tableSum {
		return nil, nil, fmt.Errorf("%w: table checksum mismatch", ErrDamaged)
	}
	all, end := decode(encoded, f.start())
	if end != f.end {
		return nil, nil, fmt.Errorf("%w: the messages end at byte %d, but at %d according to the table", ErrDamaged, f.end, end)
	}
	return all, encoded, nil
}

// decode parses table entries whose messages start at file offset at, and returns the offset after them.
func decode(b []byte, at int64) (all []location, end int64) {
	all = make([]location, 0, len(b)/tableEntryBytes)
	for e := range slices.Chunk(b, tableEntryBytes) {
		all = append(all, location{int64(le.Uint64(e)), at, le.Uint32(e[8:]), le.Uint32(e[12:])})
		at += int64(le.Uint32(e[8:]))
	}
	return all, at
}

// Close closes the file. Later reads return fs.ErrClosed.
func (f *File) Close() error { return f.Handle().Close() }

// Len returns the number of messages in the file.
func (f *File) Len() int { return int(f.count) }

// search returns the index of the last location at or before pos, or -1, and whether that message contains pos.
func search(all []location, pos int64) (i int, contains bool) {
	i = sort.Search(len(all), func(i int) bool { return all[i].pos > pos }) - 1
	return i, i >= 0 && pos < all[i].pos+int64(all[i].size)
}

// find returns the location of the message that contains position pos.
func (f *File) find(pos int64) (location, error) {
	if recent := f.recent.Load(); recent != nil {
		if i, ok := search(*recent, pos); ok {
			return (*recent)[i], nil
		}
	}
	block, err := f.block(pos)
	if err != nil {
		return location{}, err
	}
	f.recent.Store(&block)
	if i, ok := search(block, pos); ok {
		return block[i], nil
	}
	return location{}, ErrNotFound
}

// block reads the block of the table that may contain pos.
func (f *File) block(pos int64) ([]location, error) {
	blocks := f.blocks.Load()
	if blocks == nil {
		all, encoded, err := f.table()
		if err != nil {
			return nil, err
		}
		blocks = new([]location)
		for b := range slices.Chunk(encoded, blockBytes) {
			*blocks = append(*blocks, location{all[0].pos, all[0].at, uint32(len(b)), crc32.Checksum(b, castagnoli)})
			all = all[len(b)/tableEntryBytes:]
		}
		f.blocks.Store(blocks)
	}
	i, _ := search(*blocks, pos)
	if i < 0 {
		return nil, ErrNotFound
	}
	first := (*blocks)[i]
	b := make([]byte, first.size)
	if err := f.ReadRaw(b, f.end+int64(i)*blockBytes); err != nil {
		return nil, err
	}
	block, _ := decode(b, first.at)
	return block, first.verify(b)
}

func (l location) verify(b []byte) error {
	if crc32.Checksum(b, castagnoli) != l.sum {
		return fmt.Errorf("%w: checksum mismatch for position %d", ErrDamaged, l.pos)
	}
	return nil
}

// ReadAt fills p with the bytes at log position pos. The range may span messages that were adjacent
// in the log. ReadAt does not verify checksums.
func (f *File) ReadAt(p []byte, pos int64) error {
	if len(p) == 0 {
		return nil
	}
	first, err := f.find(pos)
	if err != nil {
		return err
	}
	last, err := f.find(pos + int64(len(p)) - 1)
	if err != nil {
		return err
	}
	if last.pos-first.pos != last.at-first.at {
		return ErrNotFound // part of the range was not retained
	}
	return f.ReadRaw(p, first.at+pos-first.pos)
}

// Message reads the message that starts at position pos and verifies its checksum.
func (f *File) Message(pos int64) ([]byte, error) {
	l, err := f.find(pos)
	if err != nil {
		return nil, err
	}
	if l.pos != pos {
		return nil, ErrNotFound
	}
	b := make([]byte, l.size)
	if err := f.ReadRaw(b, l.at); err != nil {
		return nil, err
	}
	return b, l.verify(b)
}

// Each calls do for every message, in position order. A message is valid only during the call. It stops at the first
// read error, checksum mismatch or error from do.
func (f *File) Each(do func(pos int64, message []byte) error) error {
	all, _, err := f.table()
	size := f.end - f.start()
	r := bufio.NewReaderSize(io.NewSectionReader(f.Handle(), f.start(), size), int(min(size, maxBufferBytes)))
	var b []byte
	for _, l := range all {
		b = slices.Grow(b[:0], int(l.size))[:l.size]
		if _, err = io.ReadFull(r, b); err != nil {
			return truncated(err)
		}
		if err = l.verify(b); err == nil {
			err = do(l.pos, b)
		}
		if err != nil {
			break
		}
	}
	return err
}

// Verify checks all checksums.
func (f *File) Verify() error { return f.Each(func(int64, []byte) error { return nil }) }

// ReadRaw fills p from file offset off, as opposed to a log position.
func (f *File) ReadRaw(p []byte, off int64) error {
	_, err := f.Handle().ReadAt(p, off)
	return truncated(err)
}

func truncated(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return err
}
