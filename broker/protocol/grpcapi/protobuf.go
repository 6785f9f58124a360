package grpcapi

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Fields in protobuf's wire form, for answers that are written without a struct.

// appendTime appends a Timestamp or a Duration of so many ms.
func appendTime(dst []byte, field protowire.Number, ms int64) []byte {
	seconds, rest := ms/1000, ms%1000
	if rest < 0 { // nanos count forward
		seconds, rest = seconds-1, rest+1000
	}
	dst = appendSize(dst, field, 0) // two numbers: their size is one byte
	at := len(dst)
	if seconds != 0 {
		dst = appendNumber(dst, timeSeconds, seconds)
	}
	if rest != 0 {
		dst = appendNumber(dst, timeNanos, rest*1e6)
	}
	dst[at-1] = byte(len(dst) - at)
	return dst
}

func appendNumber(dst []byte, field protowire.Number, n int64) []byte {
	return appendVarint(appendVarint(dst, uint64(field)<<3|uint64(protowire.VarintType)), uint64(n))
}

// appendMessage appends a message, or bytes.
func appendMessage(dst []byte, field protowire.Number, m []byte) []byte {
	return append(appendSize(dst, field, len(m)), m...)
}

// appendSize begins a field of size bytes.
func appendSize(dst []byte, field protowire.Number, size int) []byte {
	return appendVarint(appendVarint(dst, uint64(field)<<3|uint64(protowire.BytesType)), uint64(size))
}

// beginField begins a field whose size endField tells. It leaves room for the usual size of two bytes.
func beginField(dst []byte, field protowire.Number) []byte {
	return append(appendVarint(dst, uint64(field)<<3|uint64(protowire.BytesType)), 0, 0)
}

// endField ends the field whose content began at from, and goes on for so many more bytes behind b.
func endField(b []byte, from, more int) []byte {
	n := len(b) - from + more
	if n < 1<<7 || n >= 1<<14 {
		return resize(b, from, n)
	}
	b[from-2], b[from-1] = byte(n)|0x80, byte(n>>7)
	return b
}

// resize puts a size of one byte, or of more than two, in the room that beginField left.
func resize(b []byte, from, n int) []byte {
	var room [binary.MaxVarintLen64]byte
	return slices.Replace(b, from-2, from, appendVarint(room[:0], uint64(n))...)
}

// appendVarint is protowire.AppendVarint, small enough to be inlined.
func appendVarint(dst []byte, n uint64) []byte {
	for ; n >= 0x80; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}

// appendText appends a string. Those of protobuf are UTF-8, those of remoting clients may be anything: a client could
// not read the whole answer.
func appendText(dst []byte, field protowire.Number, text []byte) []byte {
	if !utf8.Valid(text) {
		text = bytes.ToValidUTF8(text, []byte("\uFFFD"))
	}
	return appendMessage(dst, field, text)
}
