package grpcapi

import (
	"bytes"
	"encoding/binary"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// This file encodes protobuf fields directly, for responses that are written without generated structs.

// appendTime appends ms milliseconds as a Timestamp or Duration field.
func appendTime(dst []byte, field protowire.Number, ms int64) []byte {
	seconds, rest := ms/1000, ms%1000
	if rest < 0 { // nanos must not be negative
		seconds, rest = seconds-1, rest+1000
	}
	dst = appendSize(dst, field, 0) // the length always fits in one byte, and is set below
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

// appendMessage appends a length-delimited field: a nested message or bytes.
func appendMessage(dst []byte, field protowire.Number, m []byte) []byte {
	return append(appendSize(dst, field, len(m)), m...)
}

// appendSize appends the tag and length of a length-delimited field.
func appendSize(dst []byte, field protowire.Number, size int) []byte {
	return appendVarint(appendVarint(dst, uint64(field)<<3|uint64(protowire.BytesType)), uint64(size))
}

// beginField starts a length-delimited field whose length is not known yet. It reserves two bytes
// for the length, the most common size, which endField fills in.
func beginField(dst []byte, field protowire.Number) []byte {
	return append(appendVarint(dst, uint64(field)<<3|uint64(protowire.BytesType)), 0, 0)
}

// endField sets the length of the field whose content starts at b[from]. The length is len(b)-from plus more, the
// number of bytes that the caller has yet to append.
func endField(b []byte, from, more int) []byte {
	n := len(b) - from + more
	if n < 1<<7 || n >= 1<<14 {
		return resize(b, from, n)
	}
	b[from-2], b[from-1] = byte(n)|0x80, byte(n>>7)
	return b
}

// resize replaces the two bytes that beginField reserved with a length of a different size.
func resize(b []byte, from, n int) []byte {
	var buf [binary.MaxVarintLen64]byte
	return slices.Replace(b, from-2, from, appendVarint(buf[:0], uint64(n))...)
}

// appendVarint is protowire.AppendVarint, small enough to be inlined.
func appendVarint(dst []byte, n uint64) []byte {
	for ; n >= 0x80; n >>= 7 {
		dst = append(dst, byte(n)|0x80)
	}
	return append(dst, byte(n))
}

// appendText appends a string field, replacing invalid UTF-8. Remoting clients can store arbitrary
// bytes, and one invalid string would make the whole response unparsable.
func appendText(dst []byte, field protowire.Number, text []byte) []byte {
	if !utf8.Valid(text) {
		text = bytes.ToValidUTF8(text, []byte("\uFFFD"))
	}
	return appendMessage(dst, field, text)
}
