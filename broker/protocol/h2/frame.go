package h2

import (
	"encoding/binary"
	"fmt"
)

// Frame types and flags (RFC 9113, section 6).
const (
	typeData         = 0
	typeHeaders      = 1
	typePriority     = 2
	typeReset        = 3
	typeSettings     = 4
	typePush         = 5
	typePing         = 6
	typeGoAway       = 7
	typeWindow       = 8
	typeContinuation = 9

	flagAck        = 0x1
	flagEndStream  = 0x1
	flagEndHeaders = 0x4
	flagPadded     = 0x8
	flagPriority   = 0x20
)

// Setting identifiers (RFC 9113, section 6.5.2).
const (
	settingTable     = 1
	settingStreams   = 3
	settingWindow    = 4
	settingFrame     = 5
	settingHeaderMax = 6
)

const (
	headBytes     = 9
	frameBytes    = 16_384 // maximum frame payload, in both directions
	defaultWindow = 65_535 // initial window size before any SETTINGS
	maxWindow     = 1<<31 - 1
	preface       = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
)

// code is an HTTP/2 error code (RFC 9113, section 7).
type code uint32

const (
	codeNone        code = 0
	codeProtocol    code = 1
	codeInternal    code = 2
	codeFlow        code = 3
	codeClosed      code = 5
	codeFrameSize   code = 6
	codeRefused     code = 7
	codeCancel      code = 8
	codeCompression code = 9
	codeCalm        code = 11
)

// A connError is an error that closes the connection.
type connError struct {
	code code
	text string
}

// Error implements error.
func (f *connError) Error() string { return f.text }

func connErrorf(c code, format string, args ...any) error {
	return &connError{c, fmt.Sprintf(format, args...)}
}

// frame is a received frame.
type frame struct {
	kind    uint8
	flags   uint8
	stream  uint32
	payload []byte
}

func (f *frame) has(flag uint8) bool { return f.flags&flag != 0 }

// split parses the first frame in b into f. It returns false if the frame is incomplete.
func split(b []byte, f *frame) (rest []byte, ok bool, err error) {
	if len(b) < headBytes {
		return b, false, nil
	}
	n := int(b[0])<<16 | int(b[1])<<8 | int(b[2])
	if n > frameBytes {
		return b, false, connErrorf(codeFrameSize, "frame of %d bytes exceeds the limit of %d", n, frameBytes)
	}
	if len(b) < headBytes+n {
		return b, false, nil
	}
	f.kind, f.flags, f.stream = b[3], b[4], binary.BigEndian.Uint32(b[5:])&maxWindow
	f.payload = b[headBytes : headBytes+n]
	return b[headBytes+n:], true, nil
}

// unpad removes the padding from the payload.
func (f *frame) unpad() error {
	if !f.has(flagPadded) {
		return nil
	}
	if len(f.payload) == 0 || int(f.payload[0]) >= len(f.payload) {
		return connErrorf(codeProtocol, "frame padding exceeds the payload length")
	}
	f.payload = f.payload[1 : len(f.payload)-int(f.payload[0])]
	return nil
}

// appendHead appends the header of a frame with n bytes of payload.
func appendHead(dst []byte, n int, kind, flags uint8, stream uint32) []byte {
	return append(dst, byte(n>>16), byte(n>>8), byte(n), kind, flags, byte(stream>>24), byte(stream>>16),
		byte(stream>>8), byte(stream))
}

func appendWord(dst []byte, kind uint8, stream, word uint32) []byte {
	return binary.BigEndian.AppendUint32(appendHead(dst, 4, kind, 0, stream), word)
}

func appendGoAway(dst []byte, last uint32, c code, text string) []byte {
	dst = appendHead(dst, 8+len(text), typeGoAway, 0, 0)
	dst = binary.BigEndian.AppendUint32(dst, last)
	return append(binary.BigEndian.AppendUint32(dst, uint32(c)), text...)
}

func appendSetting(dst []byte, id uint16, value uint32) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(dst, id), value)
}
