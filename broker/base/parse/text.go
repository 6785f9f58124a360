package parse

import (
	"bytes"
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// Text returns the contents of a file as UTF-8 without a byte order mark. It is UTF-16 if it starts with that encoding's byte order mark.
func Text(b []byte) string {
	var order binary.ByteOrder = binary.LittleEndian
	if bytes.HasPrefix(b, []byte{0xFE, 0xFF}) {
		order = binary.BigEndian
	}
	if len(b) < 2 || len(b)%2 != 0 || order.Uint16(b) != 0xFEFF {
		return strings.TrimPrefix(string(b), "\ufeff")
	}
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return string(utf16.Decode(units[1:]))
}
