package node

import (
	"context"
	"os"
)

// watchSignals returns a channel that the first signal closes. The second one calls stop.
func watchSignals(ctx context.Context, signals <-chan os.Signal, stop func()) <-chan struct{} {
	first := make(chan struct{})
	go func() {
		for _, act := range []func(){func() { close(first) }, stop} {
			select {
			case <-signals:
				act()
			case <-ctx.Done():
				return
			}
		}
	}()
	return first
}

// startUnlessTerminated starts the node. A signal cancels the start, which may be recovering a long log, until the node has taken
// up its work in a cluster. From then on clients and majorities may depend on it, so it finishes the start and is then drained.
func (n *node) startUnlessTerminated(ctx context.Context) error {
	started := make(chan struct{})
	defer close(started)
	go func() {
		select {
		case <-n.terminate:
			if worksInCluster := n.groups.Started.Load() && n.groups.Replicated(); !worksInCluster {
				n.cancel(nil)
			}
		case <-started:
		}
	}()
	return n.start(ctx)
}

func (n *node) terminated() bool {
	select {
	case <-n.terminate:
		return true
	default:
		return false
	}
}
