//go:build exhaustive

package service

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// TestFullDisks fills real file systems while sending messages. Sends must be rejected, reads must keep working, and
// sends must succeed again once there is free space. After a btrfs snapshot, every write copies its block, so even
// preallocated log space needs free space.
func TestFullDisks(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("this test mounts file systems and must run as root")
	}
	for _, c := range []struct {
		name, mkfs string
		full       []string // command to run once the disk is full
	}{
		{"ext4", "mkfs.ext4 -q", nil}, {"xfs", "mkfs.xfs -q", nil}, {"btrfs", "mkfs.btrfs -q", nil},
		{"overlay", "mkfs.ext4 -q", nil},
		{"btrfs with a snapshot", "mkfs.btrfs -q", []string{"btrfs", "subvolume", "snapshot", ".", "copy"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := mountNew(t, strings.Fields(c.mkfs), c.name == "overlay")
			d := disk{t: t, dir: dir,
				s: open(t, vfs.OS{}, filepath.Join(dir, "log"), func(o *core.Options) { o.SegmentBytes = 8 << 20 })}
			defer d.s.Close()
			d.until("a message is stored", func() bool { return d.send() == core.CodeSuccess })
			d.fill()
			if c.full != nil {
				d.run(c.full...)
			}
			d.until("sends are rejected", func() bool { d.fill(); return d.send() == core.CodeServiceNotAvailable })
			if r := pullOnce(d.s,
				&PullRequest{Group: "g", Topic: "orders", MaxMessages: 1,
					Subscription: "*", MaxBytes: 8 << 20}); r.Messages != 1 {
				t.Errorf("pull from a full disk failed: code %d %s", r.Code, r.Remark)
			}
			if c.full != nil {
				d.run("btrfs", "subvolume", "delete", "copy")
			}
			if err := os.Remove(d.ballast()); err != nil {
				t.Fatal(err)
			}
			d.until("sends work again", func() bool { return d.send() == core.CodeSuccess })
			if err := d.s.Shard().Failed(); err != nil {
				t.Error(err)
			}
		})
	}
}

// debianPackages maps each required tool to the package that provides it.
var debianPackages = map[string]string{
	"mkfs.ext4": "e2fsprogs", "mkfs.xfs": "xfsprogs", "mkfs.btrfs": "btrfs-progs", "mount": "mount", "umount": "mount",
}

// mountNew creates and mounts a file system, optionally with an overlay on top, and returns the mount point.
func mountNew(t *testing.T, mkfs []string, overlay bool) string {
	t.Helper()
	for _, tool := range []string{mkfs[0], "mount", "umount"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Fatalf("%s is missing: install the Debian package %s, or run make test-deps", tool, debianPackages[tool])
		}
	}
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	run := func(args ...string) {
		t.Helper()
		if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
			if bytes.Contains(out, []byte("unknown filesystem type")) {
				t.Skipf("the kernel does not support this file system: %s", out)
			}
			t.Fatalf("%v: %v %s", args, err, out)
		}
	}
	run("truncate", "-s", "400M", image)
	run(append(mkfs, image)...)
	options := "loop"
	if mkfs[0] == "mkfs.btrfs" {
		options += ",commit=1" // deleted files free their space within a second
	}
	run("mount", "-o", options, image, dir)
	t.Cleanup(func() { _ = exec.Command("umount", "-l", dir).Run() })
	if !overlay {
		return dir
	}
	over := t.TempDir()
	for _, part := range []string{"lower", "upper", "work"} {
		run("mkdir", filepath.Join(dir, part))
	}
	run("mount", "-t", "overlay", "overlay", "-o", "lowerdir="+dir+"/lower,upperdir="+dir+"/upper,workdir="+dir+
		"/work", over)
	t.Cleanup(func() { _ = exec.Command("umount", "-l", over).Run() })
	return over
}

// disk is a service on a file system that the test fills up.
type disk struct {
	t   *testing.T
	dir string
	s   *Service
}

func (d *disk) ballast() string { return filepath.Join(d.dir, "ballast") }

// fill uses up the remaining free space.
func (d *disk) fill() {
	if _, free, err := (vfs.OS{}).Usage(d.dir); err != nil || free < 1<<20 {
		return
	}
	_ = exec.Command("sh", "-c", "cat /dev/zero >> "+d.ballast()).Run() // fails when the disk is full
}

func (d *disk) run(args ...string) {
	d.t.Helper()
	c := exec.Command(args[0], args[1:]...)
	c.Dir = d.dir
	if out, err := c.CombinedOutput(); err != nil {
		d.t.Fatalf("%v: %v %s", args, err, out)
	}
}

// send sends a 2 MiB message and returns the response code, or -1 if there is no response within a second.
func (d *disk) send() int {
	p, code := d.s.Batch(core.NewClient(addr, "remoting")), make(chan int, 1)
	p.Add(header("orders", "t", 0), bytes.Repeat([]byte("x"), 2<<20), Token{})
	p.Submit(func(p *Batch) {
		code <- p.Results[0].Code
		p.Release()
	})
	select {
	case c := <-code:
		return c
	case <-time.After(time.Second):
		return -1
	}
}

func (d *disk) until(what string, done func() bool) {
	d.t.Helper()
	for end := time.Now().Add(time.Minute); !done(); {
		if time.Now().After(end) {
			d.t.Fatalf("timed out waiting until %s; shard error: %v", what, d.s.Shard().Failed())
		}
	}
}
