package config

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/contrailmq/contrail/broker/base/parse"
)

const secretFileMax = 4 << 10 // bytes

// ReadSecret reads a file or pipe that holds one secret, and removes surrounding white space.
func ReadSecret(path string) (string, error) {
	text, err := ReadText(path, secretFileMax)
	return strings.TrimSpace(text), err
}

// ReadText reads a file or pipe of at most limit bytes. It removes a byte order mark, and decodes UTF-16, which Windows
// PowerShell writes by default.
func ReadText(path string, limit int) (string, error) {
	f, err := os.Open(expandHome(path))
	if err != nil {
		return "", err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if err != nil {
		return "", err
	}
	if len(b) > limit {
		return "", fmt.Errorf("%s exceeds the limit for such a file, %d bytes", path, limit)
	}
	return parse.Text(b), nil
}
