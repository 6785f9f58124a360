package terminal

import (
	"os"
	"strings"

	"golang.org/x/sys/windows"
)

// Package os writes UTF-16 to a console, so Chinese text is right in every code page. Files and pipes get UTF-8.

// EndOfInput names the keys that end standard input.
const EndOfInput = "Ctrl-Z and Enter"

// EraseLine returns the text that empties the current line of standard error's terminal, and moves to its start. It uses spaces,
// because a console prints escape sequences as they are, unless a program changes the mode that it shares with the shell.
func EraseLine() string { return "\r" + strings.Repeat(" ", max(columns(os.Stderr)-1, 0)) + "\r" }

func isTerminal(f *os.File) bool {
	var mode uint32
	return windows.GetConsoleMode(windows.Handle(f.Fd()), &mode) == nil
}

func columns(f *os.File) int {
	var info windows.ConsoleScreenBufferInfo
	if windows.GetConsoleScreenBufferInfo(windows.Handle(f.Fd()), &info) != nil {
		return 0
	}
	return int(info.Window.Right-info.Window.Left) + 1
}
