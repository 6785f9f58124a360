package group

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestSavedSnapshot(t *testing.T) {
	dir := t.TempDir()
	check := func(when string, want *Snapshot) {
		t.Helper()
		if got := LoadSaved(dir); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", when, got, want)
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check("without a file", nil)
	r := &Snapshot{AtMillis: 1_800_000_000_000, Groups: []SnapshotGroup{{ConsumerData: ConsumerData{Group: "billing"}, ClientIDs: []string{"a"}}}}
	must(statefile.Write(vfs.OS{}, filepath.Join(dir, plainFile), r))
	check("as an earlier release saved it", r)

	r.Groups[0].ClientIDs = []string{"b", "c"}
	must(r.Save(dir))
	check("after a change", r)

	r.AtMillis += 30_000
	must(RenewSaved(dir, time.UnixMilli(r.AtMillis)))
	check("after a renewal", r)

	packed, err := os.ReadFile(filepath.Join(dir, savedFile))
	must(err)
	packed[len(packed)-6] ^= 1
	must(os.WriteFile(filepath.Join(dir, savedFile), packed, 0o600))
	check("with a wrong checksum", nil)
}
