package node

import (
	"cmp"
	"os"
	"syscall"

	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// diskReserve returns the reserve of the data directory, which the first replica opens.
func (n *node) diskReserve() *reserve.Reserve {
	if first := n.brokers.first(); first != nil && first.reserve != nil {
		return first.reserve
	}
	return reserve.Open(vfs.OS{}, n.conf.Dir, int64(n.conf.Log.SegmentBytes))
}

// sameFileSystem reports whether those of the directories that exist are on one file system.
func sameFileSystem(dirs ...string) bool {
	var first *syscall.Stat_t
	for _, dir := range dirs {
		info, err := os.Stat(dir)
		if err != nil {
			continue
		}
		stat := info.Sys().(*syscall.Stat_t)
		first = cmp.Or(first, stat)
		if stat.Dev != first.Dev {
			return false
		}
	}
	return true
}
