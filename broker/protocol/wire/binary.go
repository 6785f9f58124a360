package wire

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// decodeBinary decodes a binary header, which has this layout (sizes in bytes):
//
//	code 2 | language 1 | version 2 | opaque 4 | flag 4 | remark length 4 | remark | ext length 4 | ext
//
// ext holds the ext fields, the request's named arguments. Each is a 2-byte name length, the name, a 4-byte value
// length and the value.
func (f *Frame) decodeBinary(b []byte) error {
	be := binary.BigEndian
	if len(b) < 21 {
		return fmt.Errorf("%w: binary header of %d bytes is too short", ErrFrame, len(b))
	}
	f.Code, f.Lang, f.Version = int32(be.Uint16(b)), b[2], int32(be.Uint16(b[3:]))
	f.Opaque, f.Flag = int32(be.Uint32(b[5:])), int32(be.Uint32(b[9:]))
	rest := b[13:]
	var err error
	f.Remark, rest, err = take(rest)
	if err != nil {
		return err
	}
	ext, rest, err := take(rest)
	if err != nil {
		return err
	}
	if len(rest) > 0 {
		return fmt.Errorf("%w: %d extra bytes after the binary header", ErrFrame, len(rest))
	}
	return f.readFields(ext)
}

// readFields decodes the ext fields of a binary header into f.Fields. It is a hot path: a typical
// request has a dozen fields.
func (f *Frame) readFields(ext []byte) error {
	be, fields := binary.BigEndian, f.Fields
	for at := 0; at < len(ext); {
		name := at + 2
		if name > len(ext) {
			return errTruncated
		}
		value := name + int(int16(be.Uint16(ext[at:]))) + 4
		if value < name+4 || value > len(ext) {
			return badStringLength(value-4-name, len(ext)-name)
		}
		end := value + int(int32(be.Uint32(ext[value-4:])))
		if end < value || end > len(ext) {
			return badStringLength(end-value, len(ext)-value)
		}
		n := len(fields)
		if n == MaxFields {
			return fmt.Errorf("%w: more than %d ext fields", ErrFrame, MaxFields)
		}
		if n == cap(fields) {
			fields = slices.Grow(fields, 1)
		}
		fields = fields[:n+1] // filling the element in place is faster than append (ADR 16)
		fields[n].Name, fields[n].Value = ext[name:value-4:value-4], ext[value:end:end]
		at = end
	}
	f.Fields = fields
	return nil
}

var errTruncated = fmt.Errorf("%w: binary header is truncated", ErrFrame)

func badStringLength(size, left int) error {
	return fmt.Errorf("%w: string length %d is invalid with %d bytes remaining", ErrFrame, size, left)
}

// take splits a length-prefixed string off the front of b.
func take(b []byte) (s, rest []byte, err error) {
	if len(b) < 4 {
		return nil, nil, errTruncated
	}
	n := int(int32(binary.BigEndian.Uint32(b)))
	if n < 0 || n > len(b)-4 {
		return nil, nil, badStringLength(n, len(b)-4)
	}
	return b[4 : 4+n : 4+n], b[4+n:], nil
}
