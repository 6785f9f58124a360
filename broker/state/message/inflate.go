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

// Decompress returns v's body, decompressed if necessary and truncated to limit bytes, because a body can expand a
// thousandfold. On error, plain holds the bytes decoded so far. plain is valid until the next call.
func (f *Inflater) Decompress(v View, limit int) (plain []byte, truncated bool, err error) {
	return f.DecompressBody(v.Body(), v.SysFlag(), limit)
}

// maxOriginalBytes limits how far OriginalBody decompresses a body.
const maxOriginalBytes = 64 << 20

// OriginalBody returns the complete body as the application sent it, before compression. If the body cannot be
// decompressed or expands to more than maxOriginalBytes, OriginalBody returns the stored bytes and a note that
// explains why. The body is valid until the next call.
func (f *Inflater) OriginalBody(v View) (body []byte, note string) {
	plain, truncated, err := f.Decompress(v, maxOriginalBytes)
	switch {
	case truncated:
		return v.Body(), fmt.Sprintf("still compressed (%s) because it expands to more than %d MiB", v.Compression(),
			maxOriginalBytes>>20)
	case err != nil:
		return v.Body(), fmt.Sprintf("as stored: it is marked as compressed (%s) but cannot be decompressed",
			v.Compression())
	}
	return plain, ""
}

// DecompressBody is like Decompress for a body that is not stored yet.
func (f *Inflater) DecompressBody(body []byte, sysFlag int32, limit int) (plain []byte, truncated bool, err error) {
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
		err = fmt.Errorf("decompress a body of %d bytes (%s): %w", len(body), kind, err)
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
