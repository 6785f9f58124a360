package backend

import (
	"errors"
	"fmt"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/diagnostics/groups"
	"github.com/contrailmq/contrail/ui/server"
)

func TestReportStorage(t *testing.T) {
	k := &Reports{FS: vfs.OS{}, Dir: t.TempDir() + "/checks"}
	if all, err := k.OfGroup("billing"); err != nil || len(all) != 0 {
		t.Fatalf("%v %v", all, err)
	}
	const at = 1_790_000_000_000
	var ids []string
	for i := range int64(maxReportsPerGroup + 5) {
		id, err := k.Keep(&groups.Report{Group: "billing", At: at + i/2, Problems: int(i)}) // two reports per millisecond
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	if _, err := k.Keep(&groups.Report{Group: "../billing|%", At: at}); err != nil {
		t.Fatal(err)
	}
	all, err := k.OfGroup("billing")
	if err != nil || len(all) != maxReportsPerGroup || all[0].ID != ids[len(ids)-1] || all[0].Problems != len(ids)-1 {
		t.Errorf("%d reports, the newest %+v, %v", len(all), all[0], err)
	}
	unusual, err := k.OfGroup("../billing|%")
	if err != nil || len(unusual) != 1 {
		t.Fatalf("%v %v", unusual, err)
	}
	for _, c := range []struct {
		group, id string
		want      error
	}{
		{"billing", all[0].ID, nil},
		{"billing", all[0].ID, server.ErrNoReport},
		{"billing", unusual[0].ID, server.ErrNoReport},
		{"billing", "../../LOCK", server.ErrNoReport},
	} {
		if err := k.Delete(c.group, c.id); !errors.Is(err, c.want) {
			t.Errorf("delete %s: %v", c.id, err)
		}
	}
}

// The total number of reports is limited too, and the oldest are deleted first.
func TestOldestReportsArePruned(t *testing.T) {
	k := &Reports{FS: vfs.OS{}, Dir: t.TempDir()}
	for i := range int64(maxReports + 3) {
		if _, err := k.Keep(&groups.Report{Group: fmt.Sprint("g", i), At: 1_790_000_000_000 + i}); err != nil {
			t.Fatal(err)
		}
	}
	all, err := k.names()
	if first, _ := k.OfGroup("g0"); err != nil || len(all) != maxReports || len(first) != 0 {
		t.Errorf("%d files, %v", len(all), err)
	}
}
