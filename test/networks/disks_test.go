//go:build exhaustive

package networks

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/contrailmq/contrail/broker/base/testenv"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/storage/reserve"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/test/harness"
)

var fileSystems = []string{"tmpfs", "ext4"}

// mountDisk mounts a new, small file system on dir.
func mountDisk(t *testing.T, kind, dir string, mib int) {
	size := fmt.Sprint(mib, "m")
	if kind == "tmpfs" {
		harness.Run(t, "mount", "-t", kind, "-o", "size="+size, kind, dir)
	} else {
		harness.Need(t, "mkfs.ext4")
		image := filepath.Join(t.TempDir(), "image")
		harness.Run(t, "mkfs.ext4", "-q", "-b", "4096", "-m", "0", image, size) // root gets no extra blocks
		harness.Run(t, "mount", "-o", "loop", image, dir)
	}
	t.Cleanup(func() { _ = exec.Command("umount", "-l", dir).Run() })
}

// takeLastByte fills a node's disk as another program would, and returns the file's name.
func takeLastByte(t *testing.T, n *harness.Node) string {
	f, err := os.OpenFile(filepath.Join(n.Dir, "other"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, size := range []int{1 << 20, 4096, 1} {
		for zeros := make([]byte, size); err == nil; {
			_, err = f.Write(zeros)
		}
		if !vfs.IsNoSpace(err) {
			t.Fatal(err)
		}
		err = f.Sync() // ext4 then returns what it had set aside for metadata
	}
	return f.Name()
}

// stoppedSends returns the problems of the broker groups that reject sends, and nothing else.
func stoppedSends(s *inspect.Cluster) []inspect.ClusterProblem {
	if s.Health == nil {
		return nil
	}
	return slices.DeleteFunc(s.Health.Problems, func(p inspect.ClusterProblem) bool { return p.Code != "sends-stopped" })
}

// awaitFull waits until all broker groups reject sends, and returns the command that the status suggests.
func awaitFull(c *harness.Cluster) (command string) {
	c.Nodes[0].AwaitStatus("all broker groups to reject sends", func(s *inspect.Cluster) bool {
		problems := stoppedSends(s)
		for _, p := range problems {
			command = p.Values["command"]
		}
		return len(problems) == len(harness.Groups)
	})
	return command
}

// flood sends large messages to all broker groups until they reject them.
func flood(c *harness.Cluster) {
	var loads sync.WaitGroup
	stop := make(chan struct{})
	defer loads.Wait()
	defer close(stop)
	for _, group := range harness.Groups {
		load := &harness.Load{Addr: c.Leader(group).Brokers[group], Topic: "flood", Conns: 1, BodyBytes: 1 << 20}
		loads.Go(func() { load.Run(stop) })
	}
	awaitFull(c)
}

func awaitSends(t *testing.T, c *harness.Cluster) {
	for _, group := range harness.Groups {
		load := &harness.Load{Addr: c.Nodes[0].Brokers[group], Topic: "flood", Conns: 1}
		func() {
			stop := make(chan struct{})
			defer close(stop)
			go load.Run(stop)
			testenv.Await(t, "sends to "+group, func() error { return harness.Unless(len(load.Acked()) >= 100, "too few succeeded") })
		}()
	}
}

func TestThreeDisksFill(t *testing.T) {
	for _, kind := range fileSystems {
		t.Run(kind, func(t *testing.T) {
			start := []func([]string, string, string, string) *app{newApp(t, "5.5.0"), newApp(t, "go-grpc")}
			if kind == "ext4" {
				start[0] = newApp(t, "go")
			}
			c := harness.StartCluster(t, harness.ClusterOptions{
				Before: func(n *harness.Node) { mountDisk(t, kind, n.Dir, 520) },
				Extra:  "transactions: {timeout: 2s, checkInterval: 5s}\ndefinitionsFile: " + writeFile(t, "definitions.yaml", definitions) + "\n",
			})
			c.Each(func(n *harness.Node) { awaitReady(t, n) })
			first := c.Nodes[0]
			first.Contrail("topic", "create", "flood")
			all := apps{start[0](nil, strings.Join(c.NameServers(), ";"), "remoting", "anyone"), start[1](nil, c.Endpoints(), "grpc", "anyone")}
			all.signal()
			all.awaitProgress(t)

			groups := []string{"remoting-any", "remoting-fifo", "grpc-any", "grpc-fifo"}
			for _, group := range groups {
				first.Contrail("group", "pause", group, "--reason", "to build a backlog")
			}
			before, _ := all.ledger()
			all.await(t, "a backlog", func() error {
				now, _ := all.ledger()
				return harness.Unless(len(now["sent"]) > len(before["sent"])+400, "it is too short")
			})
			flood(c)
			c.Each(func(n *harness.Node) { takeLastByte(t, n) })

			leader := c.Leader(harness.Groups[0])
			leader.Kill()
			takeLastByte(t, leader)
			c.Leader(harness.Groups[0]) // the two full nodes elect one
			leader.Start()
			awaitReady(t, leader)

			for _, group := range groups {
				first.Contrail("group", "resume", group)
			}
			all.finish(t)

			flood(c)

			command := awaitFull(c)
			t.Log(command)
			if !strings.HasPrefix(command, "contrail ") {
				t.Fatalf("the status suggests %q", command)
			}
			first.Contrail(strings.Fields(command)[1:]...)
			awaitSends(t, c)
			testenv.Await(t, "the command's audit record", func() error {
				records, err := harness.Get(first.Console, "/api/v1/audit")
				return errors.Join(err, harness.Unless(bytes.Contains(records, []byte("retention")), "got %s", records))
			})
		})
	}
}

func TestNodeStartsWithNoFreeByte(t *testing.T) {
	for _, kind := range fileSystems {
		t.Run(kind, func(t *testing.T) {
			c := harness.StartCluster(t, harness.ClusterOptions{Alone: true, Trail: "embedded",
				Before: func(n *harness.Node) { mountDisk(t, kind, n.Dir, 400) }})
			n, other := c.Nodes[0], ""
			awaitReady(t, n)
			n.Contrail("topic", "create", "flood")
			awaitTrail := func() {
				n.AwaitStatus("the trail", func(s *inspect.Cluster) bool {
					return s.Health != nil && s.Health.Nodes[0].Status != nil && s.Health.Nodes[0].Status.Trail.Up
				})
			}
			awaitSends(t, c)
			awaitTrail()
			for _, hasReserve := range []bool{true, false} {
				n.Stop()
				if !hasReserve {
					harness.Run(t, "rm", filepath.Join(n.Dir, reserve.FileName))
				}
				other = takeLastByte(t, n)
				n.Start()
				awaitReady(t, n)
				n.Contrail("group", "create", fmt.Sprint("reserve-", hasReserve))
			}
			harness.Run(t, "rm", other)
			awaitSends(t, c)
			awaitTrail()
		})
	}
}
