package journal

import (
	"slices"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestOpensOnAFullDisk(t *testing.T) {
	disk := vfs.NewMem()
	var l *Log
	for start := range 3 {
		var err error
		if l, err = Open(Options{FS: disk, Dir: "notes"}); err != nil {
			t.Fatal(err)
		}
		for range 5 {
			l.AddEntryTimes(EntryTimes{})
			l.Flush()
		}
		if start < 2 {
			err = l.Close()
		}
		if names := disk.Names("notes"); err != nil || len(names) != 2 {
			t.Fatalf("files %v, error %v", names, err)
		}
		disk.SetCapacity(disk.Used())
	}
	disk.SetCapacity(0)
	var gaps []Gap
	_, err := l.NewReader(1).Read(1<<20, func(*Record) error { return nil }, func(g Gap) error { gaps = append(gaps, g); return nil })
	if want := []Gap{{6, 16}}; err != nil || !slices.Equal(gaps, want) {
		t.Errorf("got the gaps %v and error %v, want %v", gaps, err, want)
	}
}
