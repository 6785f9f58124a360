package queue

import "io"

// maxPrefetch is the number of opened sidecars that may wait to be loaded. Each holds its directory
// in memory.
const maxPrefetch = 4

// prefetcher opens sidecars in the background while earlier ones are being loaded.
type prefetcher struct {
	opened chan openedSidecar
	free   chan directories // buffers for reuse; allocation dominates the cost of reading a directory
	stop   chan struct{}
}

type openedSidecar struct {
	seq  uint64
	side *sidecar
	dirs directories
	err  error
}

// Prefetch starts opening the sidecars of segments in the background, in the order in which they will be
// loaded. Load opens any other sidecar itself. The caller must call end when it has finished loading.
func (x *Index) Prefetch(segments []uint64) (end func()) {
	a := &prefetcher{opened: make(chan openedSidecar, maxPrefetch), free: make(chan directories, maxPrefetch),
		stop: make(chan struct{})}
	go func() {
		defer close(a.opened)
		for _, seq := range segments {
			o := openedSidecar{seq: seq}
			select {
			case o.dirs = <-a.free:
			default:
			}
			o.side, o.err = x.openSidecar(seq, &o.dirs)
			select {
			case a.opened <- o:
			case <-a.stop:
				o.close()
				return
			}
		}
	}()
	x.prefetch = a
	return func() {
		x.prefetch = nil
		close(a.stop)
		for o := range a.opened {
			o.close()
		}
	}
}

func (o *openedSidecar) close() {
	if o.side != nil {
		o.side.file.(io.Closer).Close()
	}
}

// takeSidecar returns the prefetched sidecar of segment seq, or opens it now.
func (x *Index) takeSidecar(seq uint64) (side *sidecar, dirs directories, err error) {
	if x.prefetch != nil {
		for o := range x.prefetch.opened {
			if o.seq == seq {
				return o.side, o.dirs, o.err
			}
			o.close()
			if o.seq > seq {
				break
			}
		}
	}
	side, err = x.openSidecar(seq, &dirs)
	return side, dirs, err
}

// recycle releases the buffers returned by takeSidecar. The caller must no longer refer to them.
func (x *Index) recycle(dirs directories) {
	if x.prefetch == nil {
		return
	}
	select {
	case x.prefetch.free <- dirs:
	default:
	}
}
