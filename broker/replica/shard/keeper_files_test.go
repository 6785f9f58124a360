package shard

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Rebuilding the sidecar reuses the name of the temporary file that the crash has left.
func TestStartAfterACrashWhileWritingAKeptSidecar(t *testing.T) {
	s, name, host := newShard(optionsOf(vfs.NewMem(), 1)), keptName{1, 1}, netip.MustParseAddrPort("10.0.0.1:1")
	if err := s.repairs.openLog(); err != nil {
		t.Fatal(err)
	}
	defer s.log.Close()
	w, err := retained.Create(s.opts.FS, s.path(name.String()), retained.Info{Segment: 1, To: 1000})
	if err != nil {
		t.Fatal(err)
	}
	stored := message.Append(nil, &message.Draft{Topic: []byte("orders"), Body: []byte("x"), BornHost: host, StoreHost: host})
	err = errors.Join(w.Add(0, stored), w.Write(), w.Finish(), vfs.WriteFileAtomic(s.opts.FS, s.path(name.index()+".tmp"), nil))
	if err = errors.Join(err, s.keeper.load(2)); err != nil || len(s.keeper.all()) != 1 {
		t.Errorf("%d files: %v", len(s.keeper.all()), err)
	}
}
