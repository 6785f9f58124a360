package groups

import (
	"slices"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Reserve returns the reserve of the data directory, which the first replica opens.
func (s *Set) Reserve() *reserve.Reserve {
	if first := s.Meta(); first != nil && first.Reserve != nil {
		return first.Reserve
	}
	return reserve.Open(vfs.OS{}, s.Dir, s.SegmentBytes)
}

// ReservedDisk returns the file system for small state files that must be saved even on a full disk.
func (s *Set) ReservedDisk() vfs.FS { return s.Reserve().FS(vfs.OS{}) }

// SameFileSystem reports whether those of the directories that exist are on one file system.
func SameFileSystem(dirs ...string) bool {
	volumes := map[uint64]bool{}
	for _, dir := range dirs {
		if v, err := platform.Volume(dir); err == nil {
			volumes[v] = true
		}
	}
	return len(volumes) <= 1
}

// DiskSpace describes the logs' file system, in bytes. The zero value means unknown.
type DiskSpace struct {
	Total, Free  int64
	ReserveLacks int64 // see reserve.Reserve.Lacks
}

// MeasureDisk updates the result of Disk. Once it has been called, it must be called regularly. It hangs if the disk does.
func (s *Set) MeasureDisk() { s.disk.Store(new(s.askDisk())) }

// Disk returns the latest measurement, so that a node whose disk hangs can still report that. Before the first, it asks the disk.
func (s *Set) Disk() DiskSpace {
	if measured := s.disk.Load(); measured != nil {
		return *measured
	}
	return s.askDisk()
}

func (s *Set) askDisk() (d DiskSpace) {
	first := s.Meta()
	if first == nil {
		return d
	}
	d.Total, d.Free = first.Svc.Inspect.DiskUsage()
	if first.Reserve != nil {
		d.ReserveLacks = first.Reserve.Lacks()
	}
	return d
}

// DescribeDisk adds to status which work has stopped for lack of space, and the size limit that would free enough.
// It needs the disk's size and the retention in status.
func (s *Set) DescribeDisk(status *inspect.NodeStatus) {
	var logs []int64
	status.CopiesLack = map[string]int64{}
	for _, b := range s.All() {
		replica := b.Svc.Shard()
		logs = append(logs, replica.LocalBytes())
		if lacks := replica.CopyLacks(); lacks > 0 {
			status.CopiesLack[b.Name] = lacks
		}
		switch st := replica.Status(); {
		case !st.Leads:
		case st.Admits > reserve.Redeliveries:
			status.ReserveUsedUp = append(status.ReserveUsedUp, b.Name)
		case st.Admits > reserve.Sends:
			status.SendsStopped = append(status.SendsStopped, b.Name)
		}
	}
	if status.Retention.Tiered { // tiered storage ignores the size limit
		return
	}
	// Aim for a disk that is 70% full. If other files fill it, that could cost all messages, so a third is the most.
	if excess := min(status.DiskTotal*3/10-status.DiskFree, status.LogBytes/3); excess > 0 {
		status.SuggestedKeepBytes = sizeLimitFreeing(excess+s.Disk().ReserveLacks, logs, s.SegmentBytes)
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
