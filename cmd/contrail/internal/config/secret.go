package config

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode/utf16"
)

const secretFileMax = 4 << 10 // bytes

// ReadSecret reads a file or pipe that holds one secret. It removes surrounding white space and a byte order mark, and
// decodes UTF-16, which Windows PowerShell writes by default.
func ReadSecret(path string) (string, error) {
	f, err := os.Open(expandHome(path))
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, secretFileMax+1))
	if err != nil {
		return "", err
	}
	if len(b) > secretFileMax {
		return "", fmt.Errorf("%s exceeds the limit for a secret, %d bytes", path, secretFileMax)
	}
	return strings.TrimSpace(strings.TrimPrefix(decodeText(b), "\ufeff")), nil
}

// decodeText returns b as UTF-8. It is UTF-16 if it starts with that encoding's byte order mark.
func decodeText(b []byte) string {
	var order binary.ByteOrder = binary.LittleEndian
	if bytes.HasPrefix(b, []byte{0xFE, 0xFF}) {
		order = binary.BigEndian
	}
	if len(b) < 2 || len(b)%2 != 0 || order.Uint16(b) != 0xFEFF {
		return string(b)
	}
	units := make([]uint16, len(b)/2)
	for i := range units {
		units[i] = order.Uint16(b[2*i:])
	}
	return string(utf16.Decode(units))
}
