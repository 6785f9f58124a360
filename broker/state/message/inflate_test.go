package message

import (
	"bytes"
	"compress/zlib"
	"io"
	"net/netip"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

func TestDecompress(t *testing.T) {
	text := bytes.Repeat([]byte("an order of two "), 1000)
	compress := func(w io.WriteCloser, b *bytes.Buffer) []byte {
		if _, err := w.Write(text); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	var a, b, c bytes.Buffer
	z, err := zstd.NewWriter(&c)
	if err != nil {
		t.Fatal(err)
	}
	var f Inflater
	for range 2 { // the second round reuses the readers
		for _, x := range []struct {
			kind string
			body []byte
			flag int32
		}{
			{"", text, 0}, {"zlib", compress(zlib.NewWriter(&a), &a), 0x1}, {"zlib", a.Bytes(), 0x301},
			{"lz4", compress(lz4.NewWriter(&b), &b), 0x101}, {"zstd", compress(z, &c), 0x201},
		} {
			host := netip.MustParseAddrPort("127.0.0.1:1")
			v, err := Parse(Append(nil,
				&Draft{Topic: []byte("t"), Body: x.body, SysFlag: x.flag, BornHost: host, StoreHost: host}))
			if err != nil {
				t.Fatal(err)
			}
			if got, truncated, err := f.Decompress(v, len(text)); err != nil || truncated || !bytes.Equal(got, text) ||
				v.Compression() != x.kind {
				t.Errorf("%q with flags %#x: got %d bytes, truncated = %v and error %v, want the original text",
					v.Compression(), x.flag, len(got), truncated, err)
			}
			if got, truncated, err := f.Decompress(v, 100); err != nil || !truncated || !bytes.Equal(got, text[:100]) {
				t.Errorf("%q with a limit: got %d bytes, truncated = %v and error %v, want the first 100 bytes",
					x.kind, len(got), truncated, err)
			}
			if x.kind == "" {
				continue
			}
			v, _ = Parse(Append(nil,
				&Draft{Topic: []byte("t"), Body: []byte("not compressed"), SysFlag: x.flag, BornHost: host,
					StoreHost: host}))
			if _, _, err := f.Decompress(v, 100); err == nil {
				t.Errorf("%q: decompressing invalid data succeeded", x.kind)
			}
		}
		a.Reset()
		b.Reset()
		c.Reset()
		z.Reset(&c)
	}
}
