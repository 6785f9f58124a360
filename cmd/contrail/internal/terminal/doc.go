// Package terminal escapes control characters in output, so that text from producers and clients cannot manipulate the
// user's terminal.
package terminal
