package dev

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Windows runs a batch file, such as mvn.cmd or gradlew.bat, with cmd.exe. That reads the command line by its own rules, and the
// file then passes it on to a program that reads it by those of the C library. This file has no build constraint, so that its
// tests run everywhere.

// maxBatchLine leaves room for the variable's name within the 8,191 characters beyond which cmd.exe ignores a variable.
const maxBatchLine = 8100

// batchLine returns the line with which cmd.exe runs a batch file, and from which its program gets exactly these arguments.
// The line must reach cmd.exe as the value of a variable, because only then are its percent signs not expanded.
func batchLine(file string, args []string) (string, error) {
	line := `"` + file + `"`
	for _, arg := range args {
		if strings.ContainsAny(arg, "\r\n") {
			return "", fmt.Errorf("%s is a batch file, which cannot get an argument with a line break: %q", file, arg)
		}
		line += " " + quoteForBatch(arg)
	}
	if length := len(utf16.Encode([]rune(line))); length > maxBatchLine {
		return "", fmt.Errorf("%s is a batch file, whose command line can have %d characters, not %d; pass fewer arguments", file, maxBatchLine, length)
	}
	return line, nil
}

// quoteForBatch keeps every special character between quotes. A quote is doubled, because cmd.exe does not know \" and would take
// the rest for commands.
func quoteForBatch(arg string) string {
	isSpecial := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune(`-_.:/\@+`, r)
	}
	if arg != "" && !strings.ContainsFunc(arg, isSpecial) {
		return arg
	}
	parts := strings.Split(arg, `"`)
	for i, part := range parts {
		backslashes := part[len(strings.TrimRight(part, `\`)):]
		parts[i] += backslashes // the C library halves those before a quote
	}
	return `"` + strings.Join(parts, `""`) + `"`
}
