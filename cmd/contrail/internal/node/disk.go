package node

import (
	"cmp"
	"os"
	"slices"
	"syscall"

	"github.com/contrailmq/contrail/broker/observe/inspect"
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

// reservedDisk returns the file system for small state files that must be saved even on a full disk.
func (n *node) reservedDisk() vfs.FS { return n.diskReserve().FS(vfs.OS{}) }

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

// describeDisk adds to s which work has stopped for lack of space, and the size limit that would free enough.
func (n *node) describeDisk(s *inspect.NodeStatus) {
	var logs []int64
	s.CopiesLack = map[string]int64{}
	for _, b := range n.brokers.all() {
		replica := b.svc.Shard()
		logs = append(logs, replica.LocalBytes())
		if lacks := replica.CopyLacks(); lacks > 0 {
			s.CopiesLack[b.name] = lacks
		}
		switch st := replica.Status(); {
		case !st.Leads:
		case st.Admits > reserve.Redeliveries:
			s.ReserveUsedUp = append(s.ReserveUsedUp, b.name)
		case st.Admits > reserve.Sends:
			s.SendsStopped = append(s.SendsStopped, b.name)
		}
	}
	if n.conf.Log.Store != "" { // tiered storage ignores the size limit
		return
	}
	// Aim for a disk that is 70% full. If other files fill it, that could cost all messages, so a third is the most.
	if excess := min(s.DiskTotal*3/10-s.DiskFree, s.LogBytes/3); excess > 0 {
		s.SuggestedKeepBytes = sizeLimitFreeing(excess+n.diskReserve().Lacks(), logs, int64(n.conf.Log.SegmentBytes))
	}
}

// sizeLimitFreeing returns the largest log.keepBytes that frees the given bytes of logs with these sizes, or else the
// smallest valid limit. It returns 0 if no limit frees anything.
func sizeLimitFreeing(bytes int64, logs []int64, segment int64) (limit int64) {
	for segments := (slices.Max(logs) - 1) / segment; segments >= 2; segments-- {
		limit = segments * segment
		var freed int64
		for _, size := range logs {
			freed += max(size-limit, 0)
		}
		if freed >= bytes {
			break
		}
	}
	return limit
}
