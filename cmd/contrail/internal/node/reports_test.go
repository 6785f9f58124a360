package node

import (
	"errors"
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/server"
)

func TestReportsAreKept(t *testing.T) {
	k := &reports{fs: vfs.OS{}, dir: t.TempDir() + "/checks"}
	if all, err := k.OfGroup("billing"); err != nil || len(all) != 0 {
		t.Fatalf("%v %v", all, err)
	}
	const at = 1_790_000_000_000
	var ids []string
	for i := range int64(reportsOfGroup + 5) {
		id, err := k.Keep(&groups.Report{Group: "billing", At: at + i/2, Problems: int(i)}) // two in a millisecond
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	if _, err := k.Keep(&groups.Report{Group: "../billing|%", At: at}); err != nil {
		t.Fatal(err)
	}
	all, err := k.OfGroup("billing")
	if err != nil || len(all) != reportsOfGroup || all[0].ID != ids[len(ids)-1] || all[0].Problems != len(ids)-1 {
		t.Errorf("%d reports, the newest %+v, %v", len(all), all[0], err)
	}
	odd, err := k.OfGroup("../billing|%")
	if err != nil || len(odd) != 1 {
		t.Fatalf("%v %v", odd, err)
	}
	for _, c := range []struct {
		group, id string
		want      error
	}{
		{"billing", all[0].ID, nil},
		{"billing", all[0].ID, server.ErrNoReport},
		{"billing", odd[0].ID, server.ErrNoReport},
		{"billing", "../../LOCK", server.ErrNoReport},
	} {
		if err := k.Delete(c.group, c.id); !errors.Is(err, c.want) {
			t.Errorf("delete %s: %v", c.id, err)
		}
	}
}

// All groups together have a limit, too.
func TestTheOldestReportsGo(t *testing.T) {
	k := &reports{fs: vfs.OS{}, dir: t.TempDir()}
	for i := range int64(reportsMax + 3) {
		if _, err := k.Keep(&groups.Report{Group: fmt.Sprint("g", i), At: 1_790_000_000_000 + i}); err != nil {
			t.Fatal(err)
		}
	}
	all, err := k.names()
	if first, _ := k.OfGroup("g0"); err != nil || len(all) != reportsMax || len(first) != 0 {
		t.Errorf("%d files, %v", len(all), err)
	}
}
