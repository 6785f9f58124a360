package simulation

import (
	"errors"
	"strings"

	"github.com/contrailmq/contrail/broker/storage/vfs"
)

var errDisk = errors.New("input/output error")

// diskFaults holds the pending faults of a replica's disk.
type diskFaults struct {
	failSync  bool // the next sync fails
	failWrite bool // the next write fails partway
	failRead  bool // the next read fails
	watched   bool // the checker is reading, so inject no faults
	// countdown is the number of modifying disk operations until the machine crashes; 0 means never.
	countdown  int
	power      bool // the crash at the end of the countdown is a power loss
	atTruncate bool // start the countdown at the next segment truncation
	atInstall  bool // start the countdown when a snapshot is installed
	dead       bool // the machine has crashed; all operations fail until it restarts
}

// restart clears the crash state.
func (d *diskFaults) restart() {
	d.countdown, d.dead, d.power, d.atTruncate, d.atInstall = 0, false, false, false, false
}

// heal cancels all pending faults.
func (d *diskFaults) heal() { *d = diskFaults{dead: d.dead, power: d.power} }

// fs returns the replica's disk with fault injection.
func (m *member) fs() vfs.FS {
	var disk vfs.FS = m.disk
	if c := m.w.conf; c.ForgetSync != "" || c.ForgetDir {
		disk = syncSkippingFS{disk, c.ForgetSync, c.ForgetDir}
	}
	return &vfs.Fault{FS: disk, Hook: m.beforeOp}
}

// beforeOp is called before each disk operation, and returns the fault to inject.
func (m *member) beforeOp(op vfs.Op, name string) error {
	d := &m.disks
	if d.watched {
		return nil
	}
	if m.w.conf.Disk {
		m.w.logf("member %d: %s %s", m.id+1, op, name)
	}
	if op == vfs.OpTruncate && strings.HasSuffix(name, ".seg") {
		m.w.covered(Truncations)
	}
	m.arm(op, name)
	if d.dead || d.countDown(op) {
		if !d.dead {
			m.w.covered(CrashesInside)
			m.w.logf("member %d crashes at %s %s", m.id+1, op, name)
		}
		d.dead = true
		return errDisk
	}
	if d.fails(op) {
		m.w.covered(DiskErrors)
		m.w.logf("member %d: %s of %s fails", m.id+1, op, name)
		return errDisk
	}
	return nil
}

// arm starts the countdown if op is the operation it was waiting for.
func (m *member) arm(op vfs.Op, name string) {
	d := &m.disks
	cut := d.atTruncate && op == vfs.OpTruncate && strings.HasSuffix(name, ".seg")
	take := d.atInstall && op == vfs.OpRename && strings.Contains(name, "/incoming/") && strings.HasSuffix(name, ".seg")
	if cut {
		d.atTruncate, d.countdown = false, int(m.w.between(2, 5))
	}
	if take {
		d.atInstall, d.countdown = false, int(m.w.between(1, 8))
	}
}

// countDown advances the countdown for a modifying operation, and reports whether it has expired.
func (d *diskFaults) countDown(op vfs.Op) bool {
	if d.countdown == 0 || op == vfs.OpRead || op == vfs.OpOpen {
		return false
	}
	d.countdown--
	return d.countdown == 0
}

func (d *diskFaults) fails(op vfs.Op) bool {
	var fault *bool
	switch op {
	case vfs.OpSync:
		fault = &d.failSync
	case vfs.OpWrite:
		fault = &d.failWrite
	case vfs.OpRead:
		fault = &d.failRead
	default:
		return false
	}
	fails := *fault
	*fault = false
	return fails
}

// syncSkippingFS is a disk that skips Sync on the files it creates whose path contains the name field, if that is not
// empty. If dirs is set, it also skips directory syncs.
type syncSkippingFS struct {
	vfs.FS
	name string
	dirs bool
}

type unsynced struct{ vfs.File }

func (unsynced) Sync() error { return nil }

func (f syncSkippingFS) Create(name string) (vfs.File, error) {
	file, err := f.FS.Create(name)
	if err == nil && f.name != "" && strings.Contains(name, f.name) {
		return unsynced{file}, nil
	}
	return file, err
}

func (f syncSkippingFS) SyncDir(dir string) error {
	if f.dirs {
		return nil
	}
	return f.FS.SyncDir(dir)
}
