package socket

import "errors"

// Package net waits for Windows to complete each call, so its sockets are not in non-blocking mode. All reads and writes
// therefore go through that package.
const hasRawCalls = false

func read(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }
func write(uintptr, [][]byte, bool) int { return 0 }

// fewFreeBelow returns false, because handles do not run out.
func fewFreeBelow(int) bool { return false }

// LimitUnsent does nothing, because Windows has no such option.
func LimitUnsent(uintptr, int) {}
