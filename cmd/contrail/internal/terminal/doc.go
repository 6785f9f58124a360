// Package terminal keeps text that producers and clients wrote from controlling the user's terminal.
package terminal
