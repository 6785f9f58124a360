package vfs

import (
	"io"
	"slices"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// WriteAll writes pieces consecutively at offset off. For OS files it uses a vectored write, which
// avoids copying. For other files it concatenates the pieces, so that tests that count, fail or
// tear writes also see a single write.
func WriteAll(f File, pieces [][]byte, off int64) error {
	if o, ok := f.(osFile); ok {
		return o.writeAll(pieces, off, 0)
	}
	_, err := f.WriteAt(slices.Concat(pieces...), off)
	return err
}

func (f osFile) writeAll(pieces [][]byte, off int64, flags int) error {
	for left := pieces; len(left) > 0; {
		if len(left[0]) == 0 {
			left = left[1:]
			continue
		}
		n, err := f.writeSome(left, off, flags)
		if platform.Is(err, syscall.EINTR) {
			continue
		}
		if err != nil {
			return err
		}
		if n == 0 {
			return io.ErrShortWrite
		}
		off += int64(n)
		left = skipBytes(left, n)
	}
	return nil
}

// skipBytes returns pieces without its first n bytes. It modifies pieces.
func skipBytes(pieces [][]byte, n int) [][]byte {
	for n > 0 && n >= len(pieces[0]) {
		n -= len(pieces[0])
		pieces = pieces[1:]
	}
	if n > 0 {
		pieces[0] = pieces[0][n:]
	}
	return pieces
}
