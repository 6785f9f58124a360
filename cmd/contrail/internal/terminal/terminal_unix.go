//go:build unix

package terminal

import (
	"os"

	"golang.org/x/sys/unix"
)

// EndOfInput names the keys that end standard input.
const EndOfInput = "Ctrl-D"

// EraseLine returns the text that empties the current line of standard error's terminal, and moves to its start.
func EraseLine() string { return "\r\x1b[K" }

func isTerminal(f *os.File) bool {
	_, err := unix.IoctlGetTermios(int(f.Fd()), getTermios)
	return err == nil
}

func columns(f *os.File) int {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0
	}
	return int(size.Col)
}
