package fitness

import (
	"errors"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

const (
	sampleInterval = time.Second
	// minInodes is enough for the files of a few new segments.
	minInodes = 16
	// minBlocks tells a lack of inodes from a full disk, on a file system that makes inodes from its free blocks.
	minBlocks = 256
)

// Options configures Watch.
type Options struct {
	Groups   *groups.Set
	Memory   *memory.Limits
	External bool        // whether the node has an external listener
	PortFull func() bool // reports whether a port other than those of Groups is at its limit of connections
	Stopping func() bool // a node that is stopping leaves the routes by itself
}

// Watch keeps groups.Set.Unfit current, and acts on it, until stop is called.
func Watch(o Options) (stop func()) {
	var judge Judge
	stopRepeating := rpc.Repeat(sampleInterval, func(now time.Time) { o.apply(judge.Step(now, o.sample()), now) })
	return func() { go stopRepeating() } // a sample may hang on the disk
}

func (o *Options) sample() (s Sample) {
	s.Files, s.Ports, s.Memory = socket.OutOfDescriptors(), socket.OutOfPorts(), o.Memory.Heap.Full()
	s.Connections = o.Memory.RejectsConnections(o.External) || o.PortFull()
	s.Unwritable = unwritable(filepath.Join(o.Groups.Dir, "LOCK"))
	for _, b := range o.Groups.All() {
		stuck := b.Svc.Shard().CheckStuck()
		s.Stuck = s.Stuck || stuck
		s.LogFailed = s.LogFailed || b.Svc.Shard().Failed() != nil
		s.Connections = s.Connections || b.PortStats().Full()
		s.Inodes = s.Inodes || outOfInodes(b.Dir)
	}
	return s
}

// unwritable reports whether a file's disk has failed. It writes nothing, but tells before a send has to fail.
func unwritable(file string) bool {
	fd, err := unix.Open(file, unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err == nil {
		_ = unix.Close(fd)
	}
	return errors.Is(err, unix.EROFS) || errors.Is(err, unix.EIO)
}

func outOfInodes(dir string) bool {
	var st unix.Statfs_t
	return unix.Statfs(dir, &st) == nil && st.Files > 0 && st.Ffree < minInodes && st.Bavail >= minBlocks
}

func (o *Options) apply(unfit string, now time.Time) {
	s := o.Groups
	switch before := s.Unfit(); {
	case unfit == before:
	case unfit == "":
		s.Log.Info("this node can work again", "cause", before)
	default:
		s.Log.Warn("this node cannot work properly, and leads only if no other can; see contrail cluster status", "cause", unfit)
	}
	s.SetUnfit(unfit, now)
	for _, b := range s.All() {
		b.Svc.Shard().SetNodeUnfit(unfit != "")
		b.Svc.Shard().SetCannotStore(inspect.FitnessOf(unfit) == inspect.CannotStore)
		if s.Net != nil {
			o.route(b, unfit != "")
		}
	}
}

// route takes the replica of an unfit node out of the routes while another node leads its group, and puts it back afterward.
func (o *Options) route(b *groups.Replica, unfit bool) {
	b.Register() // the loop of a stuck replica cannot
	b.Registering.Lock()
	defer b.Registering.Unlock()
	if reg := b.Registrar.Load(); reg != nil && !o.Stopping() {
		leader := o.Groups.Leader(b)
		reg.SetWithdrawn(unfit && leader != 0 && leader != o.Groups.Self)
	}
}
