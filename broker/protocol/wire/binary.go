package wire

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// decodeBinary reads: code 2 | language 1 | version 2 | opaque 4 | flag 4 | remark length 4, remark | ext length 4,
// { key length 2, key | value length 4, value }.
func (f *Frame) decodeBinary(b []byte) error {
	be := binary.BigEndian
	if len(b) < 21 {
		return fmt.Errorf("%w: binary header of %d bytes", ErrFrame, len(b))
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
		return fmt.Errorf("%w: %d bytes behind the binary header", ErrFrame, len(rest))
	}
	return f.readFields(ext)
}

// readFields appends what a header of the binary form has. Each request brings a dozen of them.
func (f *Frame) readFields(ext []byte) error {
	be, fields := binary.BigEndian, f.Fields
	for at := 0; at < len(ext); {
		name := at + 2
		if name > len(ext) {
			return errCut
		}
		value := name + int(int16(be.Uint16(ext[at:]))) + 4
		if value < name+4 || value > len(ext) {
			return stringBeyond(value-4-name, len(ext)-name)
		}
		end := value + int(int32(be.Uint32(ext[value-4:])))
		if end < value || end > len(ext) {
			return stringBeyond(end-value, len(ext)-value)
		}
		n := len(fields)
		if n == FieldsMax {
			return fmt.Errorf("%w: more than %d ext fields", ErrFrame, FieldsMax)
		}
		if n == cap(fields) {
			fields = slices.Grow(fields, 1)
		}
		fields = fields[:n+1] // filled in place: docs/adr/0016-small-costs-of-each-message.md
		fields[n].Name, fields[n].Value = ext[name:value-4:value-4], ext[value:end:end]
		at = end
	}
	f.Fields = fields
	return nil
}

var errCut = fmt.Errorf("%w: binary header is cut", ErrFrame)

func stringBeyond(size, left int) error {
	return fmt.Errorf("%w: string of %d bytes, %d are left", ErrFrame, size, left)
}

// take splits off a string behind its length.
func take(b []byte) (s, rest []byte, err error) {
	if len(b) < 4 {
		return nil, nil, errCut
	}
	n := int(int32(binary.BigEndian.Uint32(b)))
	if n < 0 || n > len(b)-4 {
		return nil, nil, stringBeyond(n, len(b)-4)
	}
	return b[4 : 4+n : 4+n], b[4+n:], nil
}
