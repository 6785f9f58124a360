package registry

import (
	"reflect"
	"testing"
	"time"
)

func TestSharedPeriodsOutliveTheirCause(t *testing.T) {
	s := &State{}
	apply := func(at int64, e Edit) {
		t.Helper()
		next, err := s.Apply(&Change{By: "node", Edits: []Edit{e}}, time.UnixMilli(at))
		if s = next; err != nil {
			t.Fatal(err)
		}
	}
	update := func(at int64, fenced ...uint64) bool {
		e, due := s.UpdateSharing(at, fenced)
		if due {
			apply(at, e)
		}
		return due
	}
	if update(1) {
		t.Fatal("a cluster that shares nothing has a record")
	}
	apply(10, Edit{Kind: KindMigration, Name: MigrationName, Spec: []byte("{}")})
	if x, _ := s.Sharing(); len(x.Migrations) != 1 || !update(11) || update(12) {
		t.Fatalf("want a running migration at once, and one edit: %+v", x)
	}
	apply(20, Edit{Kind: KindMigration, Name: MigrationName})
	update(21, 3)
	update(30, 3, 4)
	want := Sharing{Migrations: []Period{{10, 21}}, Fenced: map[uint64]int64{3: 21, 4: 30}}
	if got, _ := s.Sharing(); !reflect.DeepEqual(got, want) || update(40, 3, 4) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
