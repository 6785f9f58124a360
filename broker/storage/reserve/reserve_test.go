package reserve

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const segment = 64 << 10

// filled returns the whole reserve of two replicas.
func filled(t *testing.T, disk vfs.FS) *Reserve {
	t.Helper()
	if err := disk.MkdirAll("data"); err != nil {
		t.Fatal(err)
	}
	r := Open(disk, "data", segment)
	r.Claim("a", Claim{Copies: true})
	r.Claim("b", Claim{Copies: true})
	r.Refill()
	return r
}

func TestSizeFollowsTheDisk(t *testing.T) {
	for capacity, want := range map[int64]int64{100 * segment: 3.5 * segment, 12 * segment: 3 * segment, 3 * segment: segment} {
		disk := vfs.NewMem()
		disk.SetCapacity(capacity)
		r := filled(t, disk)
		if room := r.Room(0); disk.Used() != want || room[Sends] < capacity/2 || !slices.IsSorted(room[:]) {
			t.Errorf("a disk of %d bytes: reserved %d, want %d; room %v", capacity, disk.Used(), want, room)
		}
	}
}

func TestSpaceForCopiesIsReturned(t *testing.T) {
	disk := vfs.NewMem()
	r := filled(t, disk)
	for i, want := range []int64{3.5 * segment, 2 * segment} {
		r.Claim("ab"[i:i+1], Claim{})
		if disk.Used() != want {
			t.Errorf("reserved %d, want %d", disk.Used(), want)
		}
	}
}

func TestFreedSpaceRefillsTheReserveFirst(t *testing.T) {
	disk := vfs.NewMem()
	r := filled(t, disk)
	whole := disk.Used()
	disk.SetCapacity(whole)
	if err := vfs.WriteFileAtomic(r.FS(disk), "data/copy", make([]byte, segment)); err != nil {
		t.Fatal(err)
	}
	disk.SetCapacity(disk.Capacity() + segment)
	if r.Refill(); r.Spare() != 0 {
		t.Errorf("%d bytes are spare before the reserve is whole", r.Spare())
	}
	disk.SetCapacity(disk.Capacity() + segment)
	if r.Refill(); r.size != whole || r.Spare() == 0 {
		t.Errorf("the reserve has %d of %d bytes, and %d are spare", r.size, whole, r.Spare())
	}
	if err := vfs.WriteFileAtomic(r.FS(disk), "data/large", make([]byte, 2*whole)); !vfs.IsNoSpace(err) {
		t.Errorf("a file that is larger than the reserve: %v", err)
	}
}

// quotaFS reports free space that cannot be used.
type quotaFS struct{ *vfs.Mem }

func (quotaFS) Usage(string) (total, free int64, err error) { return 1 << 40, 1 << 40, nil }

func TestQuotaCountsAsAFullDisk(t *testing.T) {
	disk := quotaFS{vfs.NewMem()}
	r := filled(t, disk)
	disk.SetCapacity(disk.Used())
	r.Draw()
	if r.Refill(); r.Spare() != 0 || r.Room(0)[Progress] == 0 {
		t.Errorf("room at the quota: %v", r.Room(0))
	}
	disk.SetCapacity(0)
	for range refillPause + 1 {
		r.Refill()
	}
	if r.Spare() == 0 || disk.Used() != 3.5*segment {
		t.Errorf("after the quota was raised, %d bytes are reserved and %d spare", disk.Used(), r.Spare())
	}
}

func TestLogUsesItsOwnFilesWithoutAReserve(t *testing.T) {
	room := budget{segment: segment, target: 3 * segment, upkeep: 2 * segment}.room(segment / 2)
	if room[Sends] == 0 || !slices.IsSorted(room[:]) || room[Upkeep] >= segment/2 {
		t.Errorf("room: %v", room)
	}
}
