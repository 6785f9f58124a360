package platform

import (
	"errors"
	"slices"
	"syscall"
)

// Is reports whether err is one of the errors with these Unix numbers. Use it instead of errors.Is: package syscall defines the
// numbers on Windows too, but no call returns them there.
func Is(err error, numbers ...syscall.Errno) bool {
	matches := func(n syscall.Errno) bool { return errors.Is(err, n) }
	return slices.ContainsFunc(numbers, func(n syscall.Errno) bool { return matches(n) || slices.ContainsFunc(equivalents[n], matches) })
}

// A Disk describes the space of a file system.
type Disk struct {
	BlockBytes         int64
	Blocks, Free       uint64
	Available          uint64 // the free blocks that this user may fill
	Inodes, FreeInodes uint64 // 0 if the file system has no such limit
}

// NoDescriptorLimit is the result of DescriptorLimit if there is no limit, or if it is unknown.
const NoDescriptorLimit = 1 << 30
