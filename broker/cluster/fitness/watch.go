package fitness

import (
	"time"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/base/socket"
	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
)

const sampleInterval = time.Second

// Options configures Watch.
type Options struct {
	Groups *groups.Set
	Memory *memory.Limits
	// PortFull reports whether a port other than those of Groups is at its limit of connections. The external ports do not count,
	// because their limit exists to keep the node fit.
	PortFull   func() bool
	Stopping   func() bool                 // a node that is stopping leaves the routes by itself
	Nodes      func() []inspect.NodeHealth // all nodes of the cluster
	SetServing func(bool)                  // sets the status of the gRPC health service; may be nil
}

// Watch keeps groups.Set.Unfit and groups.Set.Disk current, and acts on the former, until stop is called.
func Watch(o Options) (stop func()) {
	var judge Judge
	var disk diskWatch
	probe := diskProbe{set: o.Groups, logs: knownDirs{}}
	stopProbing := disk.start(probe.run)
	stopJudging := rpc.Repeat(sampleInterval, func(now time.Time) { o.apply(judge.Step(now, o.complete(disk.sample())), now) })
	return func() {
		stopProbing()
		stopJudging()
	}
}

// complete adds to a sample what can be known without the disk.
func (o *Options) complete(s Sample) Sample {
	s.Files, s.Ports, s.Memory = socket.OutOfDescriptors(), socket.OutOfPorts(), o.Memory.Heap.Full()
	s.Connections = o.Memory.RejectsConnections() || o.PortFull()
	for _, b := range o.Groups.All() {
		stuck := b.Svc.Shard().CheckStuck()
		s.Stuck = s.Stuck || stuck
		s.LogFailed = s.LogFailed || b.Svc.Shard().Failed() != nil
		s.Connections = s.Connections || b.PortStats().Full()
	}
	return s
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
	if o.SetServing != nil {
		o.SetServing(o.wantsClients(unfit))
	}
}

// wantsClients reports whether a load balancer should send clients here. An unfit node keeps them while no other node is better.
func (o *Options) wantsClients(unfit string) bool {
	if o.Stopping() || unfit == inspect.UnfitLogFailed {
		return false
	}
	return unfit == "" || !inspect.AnyFitter(o.Nodes(), inspect.FitnessOf(unfit))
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
