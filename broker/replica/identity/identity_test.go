package identity

import (
	"errors"
	"testing"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

func TestWipedNodeIsRejected(t *testing.T) {
	disk := vfs.NewMem()
	a, err := Open(disk, "data", 1)
	if err != nil {
		t.Fatal(err)
	}
	two, err := Open(vfs.NewMem(), "data", 2)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Vet(2, two.Incarnation()); err != nil {
		t.Fatal(err)
	}
	again, err := Open(disk, "data", 1)
	if err != nil || again.Incarnation() != a.Incarnation() {
		t.Fatalf("the incarnation changed with a restart: %v", err)
	}
	if err := again.Vet(2, two.Incarnation()); err != nil {
		t.Errorf("a known peer was rejected after a restart: %v", err)
	}
	wiped, err := Open(vfs.NewMem(), "data", 2)
	if err != nil {
		t.Fatal(err)
	}
	if err := again.Vet(2, wiped.Incarnation()); !errors.Is(err, ErrWiped) {
		t.Errorf("Vet of a wiped node = %v, want ErrWiped", err)
	}
	if _, err := Open(disk, "data", 3); err == nil {
		t.Error("node 3 could open the data directory of node 1")
	}
}

// A node keeps its incarnation if only one broker group's directory is lost or not mounted. It must not open that
// replica and vote with an empty log.
func TestReplicaWithoutLogIsRejected(t *testing.T) {
	disk := vfs.NewMem()
	i, err := Open(disk, "data", 1)
	if err != nil {
		t.Fatal(err)
	}
	initial := []uint64{1, 2, 3}
	if err := errors.Join(i.Check("a", initial, true), i.Opened("a", initial)); err != nil {
		t.Fatal(err)
	}
	i, err = Open(disk, "data", 1)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(i.Check("a", initial, false), i.Check("a", initial[:2], false),
		i.Check("b", initial, true)); err != nil {
		t.Fatal(err)
	}
	if err := i.Check("a", initial, true); !errors.Is(err, ErrLogGone) {
		t.Errorf("Check with an empty log = %v, want ErrLogGone", err)
	}
	if i.Check("a", []uint64{1, 2, 3, 4}, false) == nil {
		t.Error("an added node was accepted as an initial member")
	}
}
