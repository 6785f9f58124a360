package retained

import (
	"errors"
	"hash/crc32"
	"path/filepath"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const maxBufferBytes = 1 << 20

// Writer writes a new file.
type Writer struct {
	fs     vfs.FS
	name   string
	info   Info
	file   vfs.File
	buffer []byte
	at     int64 // file offset of the buffer
	table  []byte
}

// Create starts writing to a temporary file, which Finish renames to name.
func Create(fs vfs.FS, name string, info Info) (*Writer, error) {
	f, err := fs.Create(name + ".tmp")
	if err != nil {
		return nil, err
	}
	return &Writer{fs: fs, name: name, info: info, file: f, buffer: make([]byte, info.start())}, nil
}

// Add appends a message. Positions must be increasing.
func (w *Writer) Add(pos int64, message []byte) error {
	w.table = le.AppendUint32(le.AppendUint64(w.table, uint64(pos)), uint32(len(message)))
	w.table = le.AppendUint32(w.table, crc32.Checksum(message, castagnoli))
	w.buffer = append(w.buffer, message...)
	if len(w.buffer) < maxBufferBytes {
		return nil
	}
	return w.flush()
}

// Len returns the number of messages added.
func (w *Writer) Len() int { return len(w.table) / tableEntryBytes }

func (w *Writer) flush() error {
	_, err := w.file.WriteAt(w.buffer, w.at)
	w.at += int64(len(w.buffer))
	w.buffer = w.buffer[:0]
	return err
}

// Write completes the file and syncs it.
func (w *Writer) Write() (err error) {
	i, sum := &w.info, crc32.Checksum(w.table, castagnoli)
	w.buffer = append(w.buffer, w.table...)
	if i.Short {
		tail := encode(tailMagic, int64(i.Segment), i.Ended, int64(w.Len()))
		w.buffer = le.AppendUint64(append(w.buffer, tail...), uint64(crc32.Update(sum, castagnoli, tail)))
	}
	if err = w.flush(); err == nil && !i.Short {
		magic := int64(headerMagic)
		if i.Lite {
			magic = liteMagic
		}
		header := le.AppendUint32(encode(magic, int64(i.Segment), i.Ended, int64(w.Len()), i.Began, i.From, i.To), sum)
		_, err = w.file.WriteAt(le.AppendUint32(header, crc32.Checksum(header, castagnoli)), 0)
	}
	if err != nil {
		return err
	}
	return w.file.Sync()
}

func encode(values ...int64) (b []byte) {
	for _, v := range values {
		b = le.AppendUint64(b, uint64(v))
	}
	return b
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
