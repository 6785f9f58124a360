package main

import (
	"fmt"
	"path/filepath"

	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A floorLog appends to preallocated files, as a broker's log does, so that it pays the same cost for new disk space.
type floorLog struct {
	dir      string
	file     vfs.File
	at       int64
	ahead    bool // write padding ahead while nothing is synced; see seglog.Padding
	prepared chan vfs.File
	failed   error
}

const (
	floorFile = 128 << 20
	floorKeep = 64 // files
)

func newFloorLog(dir string) (*floorLog, error) {
	l := &floorLog{dir: dir, prepared: make(chan vfs.File, 1)}
	if err := (vfs.OS{}).MkdirAll(dir); err != nil {
		return nil, err
	}
	l.ahead = vfs.LargeFolios(vfs.OS{}, dir)
	go l.prepare()
	return l, l.roll()
}

func (l *floorLog) prepare() {
	defer close(l.prepared)
	for n := 0; ; n++ {
		f, err := vfs.OS{}.Create(l.name(n))
		if err == nil {
			err = f.Allocate(floorFile)
		}
		if err == nil {
			err = f.Zero(0, floorFile)
		}
		if err == nil {
			err = f.Sync()
		}
		if err != nil {
			l.failed = err
			return
		}
		l.prepared <- f
		if n >= floorKeep {
			_ = vfs.OS{}.Remove(l.name(n - floorKeep))
		}
	}
}

func (l *floorLog) name(n int) string { return filepath.Join(l.dir, fmt.Sprintf("%06d.floor", n)) }

func (l *floorLog) roll() error {
	f, ok := <-l.prepared
	if !ok {
		return l.failed
	}
	if l.file != nil {
		if err := l.file.Sync(); err != nil {
			return err
		}
		l.file.Close()
	}
	l.file, l.at = f, 0
	return nil
}

func (l *floorLog) append(b []byte, sync bool) error {
	if l.at+int64(len(b)) > floorFile {
		if err := l.roll(); err != nil {
			return err
		}
	}
	end := l.at + int64(len(b))
	if err := vfs.WriteAll(l.file, [][]byte{b, seglog.Padding(l.at, end, l.ahead && !sync)}, l.at); err != nil {
		return err
	}
	l.at = end
	if sync {
		return l.file.Sync()
	}
	return nil
}
