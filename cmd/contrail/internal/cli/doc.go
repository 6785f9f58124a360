// Package cli holds the commands' shared code: a client for each of a node's two ports with its flags, the flags for a
// node's settings and for time ranges, and the rules for arguments and help.
//
// It knows no command. Code that serves one subject belongs in that subject's package. It starts no goroutines.
package cli
