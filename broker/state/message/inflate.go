package message

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// Compression returns the algorithm with which the client compressed the body: "lz4", "zstd",
// "zlib", "gzip" (used by gRPC clients), or "" for none. Unknown types are treated as zlib
// (org.apache.rocketmq.common.compression.CompressionType).
func (v View) Compression() string { return compression(v.Body(), v.SysFlag()) }

func compression(body []byte, flags int32) string {
	switch {
	case flags&FlagCompressed == 0:
		return ""
	case flags&FlagCompressionMask == 0x100:
		return "lz4"
	case flags&FlagCompressionMask == 0x200:
		return "zstd"
	case bytes.HasPrefix(body, []byte{0x1f, 0x8b}):
		return "gzip"
	}
	return "zlib"
}

// Inflater decompresses message bodies, reusing its readers and buffer. The zero value is ready to use.
type Inflater struct {
	in   bytes.Reader
	out  bytes.Buffer
	zlib io.ReadCloser
	gzip *gzip.Reader
	lz4  *lz4.Reader
	zstd *zstd.Decoder
}

const maxZstdWindow = 8 << 20 // limits zstd's memory use, which the sender would otherwise control

// Plain returns v's body, decompressed if necessary and truncated to limit bytes, because a body
// can expand a thousandfold. cut reports whether it was truncated. On error, plain holds the bytes
// decoded so far. It is valid until the next call.
func (f *Inflater) Plain(v View, limit int) (plain []byte, cut bool, err error) {
	return f.PlainBody(v.Body(), v.SysFlag(), limit)
}

// maxWholeBytes limits how far Whole decompresses a body.
const maxWholeBytes = 64 << 20

// Whole returns the complete body as the producer gave it to its client. If it cannot be decompressed, Whole returns
// the stored bytes and a note that says so. The body is valid until the next call.
func (f *Inflater) Whole(v View) (body []byte, note string) {
	plain, cut, err := f.Plain(v, maxWholeBytes)
	switch {
	case cut:
		return v.Body(), fmt.Sprintf("still compressed (%s) because it expands to more than %d MiB", v.Compression(),
			maxWholeBytes>>20)
	case err != nil:
		return v.Body(), fmt.Sprintf("as stored: it is marked as compressed (%s) but cannot be decompressed",
			v.Compression())
	}
	return plain, ""
}

// PlainBody is like Plain for a body that is not stored yet.
func (f *Inflater) PlainBody(body []byte, sysFlag int32, limit int) (plain []byte, cut bool, err error) {
	kind := compression(body, sysFlag)
	if kind == "" {
		return body[:min(len(body), limit)], len(body) > limit, nil
	}
	f.in.Reset(body)
	f.out.Reset()
	r, err := f.reader(kind)
	if err == nil {
		_, err = f.out.ReadFrom(io.LimitReader(r, int64(limit)+1))
	}
	if f.out.Len() > limit {
		return f.out.Bytes()[:limit], true, nil
	}
	if err != nil {
		err = fmt.Errorf("inflate a body of %d bytes (%s): %w", len(body), kind, err)
	}
	return f.out.Bytes(), false, err
}

func (f *Inflater) reader(kind string) (io.Reader, error) {
	var err error
	switch kind {
	case "gzip":
		if f.gzip == nil {
			f.gzip = new(gzip.Reader)
		}
		return f.gzip, f.gzip.Reset(&f.in)
	case "lz4":
		if f.lz4 == nil {
			f.lz4 = lz4.NewReader(nil)
		}
		f.lz4.Reset(&f.in)
		return f.lz4, nil
	case "zstd":
		if f.zstd == nil { // with a concurrency of 1, the decoder starts no goroutines and needs no Close
			f.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow),
				zstd.WithDecoderLowmem(true))
		}
		if err == nil {
			err = f.zstd.Reset(&f.in)
		}
		return f.zstd, err
	}
	if f.zlib == nil {
		f.zlib, err = zlib.NewReader(&f.in)
		return f.zlib, err
	}
	return f.zlib, f.zlib.(zlib.Resetter).Reset(&f.in, nil)
}
