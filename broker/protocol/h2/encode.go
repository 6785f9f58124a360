package h2

import (
	"strconv"

	"google.golang.org/grpc/codes"
)

// table tracks the peer's HPACK dynamic table for the server's response headers. The first response
// adds the common headers to it, and after that each takes one byte.
type table struct {
	kind, ok bool // whether it contains content-type (kind) and grpc-status: 0 (ok)
	off      bool // the peer's table is too small to use
	resize   bool // the next header block must start with a table size update
}

const tableBytes = 4096

// limit applies the peer's SETTINGS_HEADER_TABLE_SIZE.
func (t *table) limit(n uint32) {
	if n < tableBytes && !t.off {
		*t = table{off: true, resize: true}
	}
}

// Header field representations (RFC 7541, section 6).
const (
	indexed       = 0x80
	status200     = indexed | 8
	firstDynamic  = 62        // index of the newest entry
	indexedKind   = 0x40 | 31 // literal content-type, added to the table
	indexedName   = 0x40      // literal with a new name, added to the table
	literalName   = 0x00      // literal with a new name, not added to the table
	literalStatus = 0x08      // literal :status, not added to the table
	emptyTable    = 0x20      // table size update to 0
	stringPrefix  = 0x7F      // a string's length has a 7-bit prefix

	statusField  = "grpc-status"
	messageField = "grpc-message"
	detailsField = "grpc-status-details-bin"
)

func (t *table) appendStart(dst []byte) []byte {
	if t.resize {
		t.resize = false
		return append(dst, emptyTable)
	}
	return dst
}

func (t *table) appendContentType(dst []byte) []byte {
	switch {
	case t.off:
		return appendField(dst, "content-type", grpcContentType)
	case !t.kind:
		t.kind = true
		return appendString(append(dst, indexedKind), grpcContentType)
	case t.ok:
		return append(dst, indexed|(firstDynamic+1))
	}
	return append(dst, indexed|firstDynamic)
}

func (t *table) appendOK(dst []byte) []byte {
	switch {
	case t.off || !t.kind:
		return appendField(dst, statusField, "0")
	case !t.ok:
		t.ok = true
		return appendString(appendString(append(dst, indexedName), statusField), "0")
	}
	return append(dst, indexed|firstDynamic)
}

func appendField(dst []byte, name, value string) []byte {
	return appendString(appendString(append(dst, literalName), name), value)
}

func appendString(dst []byte, s string) []byte {
	n := len(s)
	if n < stringPrefix {
		return append(append(dst, byte(n)), s...)
	}
	dst = append(dst, stringPrefix)
	for n -= stringPrefix; n >= 128; n >>= 7 {
		dst = append(dst, byte(n)|128)
	}
	return append(append(dst, byte(n)), s...)
}

// A trailer is the final status of a call.
type trailer struct {
	code    codes.Code
	text    string
	details string // google.rpc.Status, base64
	fields  []string
}

// Limits on trailers. Java clients accept up to 8 KiB of headers, counting 32 bytes of overhead per field.
const (
	maxStatusText    = 3 << 10 // bytes of the percent-encoded status message
	maxStatusDetails = 4 << 10
)

var okTrailer = &trailer{}

func (t *trailer) append(dst []byte, k *table) []byte {
	if t.code == codes.OK {
		dst = k.appendOK(dst)
	} else {
		dst = appendField(dst, statusField, strconv.Itoa(int(t.code)))
		dst = appendField(dst, messageField, percentEncode(t.text, maxStatusText))
	}
	if t.details != "" && len(t.details) <= maxStatusDetails {
		dst = appendField(dst, detailsField, t.details)
	}
	for i := 0; i+1 < len(t.fields); i += 2 {
		dst = appendField(dst, t.fields[i], t.fields[i+1])
	}
	return dst
}

func setSize(out []byte, at int) {
	n := len(out) - at - headBytes
	out[at], out[at+1], out[at+2] = byte(n>>16), byte(n>>8), byte(n)
}

// endHeaders completes the HEADERS frame that starts at index at, and splits it into CONTINUATION
// frames if it is too long.
func endHeaders(out []byte, at int, stream uint32) []byte {
	if len(out)-at-headBytes <= frameBytes {
		setSize(out, at)
		return out
	}
	rest := append([]byte(nil), out[at+headBytes+frameBytes:]...)
	out = out[:at+headBytes+frameBytes]
	out[at+4] &^= flagEndHeaders
	setSize(out, at)
	for len(rest) > 0 {
		n, flags := min(len(rest), frameBytes), uint8(0)
		if n == len(rest) {
			flags = flagEndHeaders
		}
		out = append(appendHead(out, n, typeContinuation, flags, stream), rest[:n]...)
		rest = rest[n:]
	}
	return out
}
