//go:build !linux

package chaos

import "errors"

func limitFiles(int, uint64) (restore func(), err error) {
	return nil, errors.New("limiting another process's open files requires Linux")
}
