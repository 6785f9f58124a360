//go:build !linux

package chaos

import "errors"

func limitFiles(int, uint64) (restore func(), err error) {
	return nil, errors.New("another process's files can be limited on Linux only")
}
