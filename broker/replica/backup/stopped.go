package backup

import (
	"context"

	"github.com/contrailmq/contrail/broker/replica/shard"
)

// FromStopped returns a source that reads the log of a replica that is not running. moment is when
// its node stopped, in Unix microseconds. It is used as the backup's time, because an idle group's
// last entry can be much older.
func FromStopped(cluster, group string, log *shard.Stopped, moment int64) Source {
	m := stopped{cluster, group, log, moment}
	return Source{Name: group, Members: func(context.Context) (Member, []Member, error) { return m, nil, nil }}
}

type stopped struct {
	cluster, group string
	log            *shard.Stopped
	moment         int64
}

func (s stopped) String() string { return "the data directory" }

// State reports the replica as the leader, because it is the only source.
func (s stopped) State(context.Context, uint64) (ReplicaInventory, error) {
	h, err := s.log.Inventory()
	h.Leads, h.Now = true, s.moment
	return ReplicaInventory{s.cluster, s.group, h}, err
}

func (s stopped) Entries(_ context.Context, first, last uint64) ([]byte, error) {
	return s.log.Entries(first, last, pieceBytes)
}

func (s stopped) Checkpoint(_ context.Context, applied uint64, off int64, length int) ([]byte, error) {
	b := make([]byte, length)
	return b, s.log.Checkpoint(applied, b, off)
}

func (s stopped) Letters(_ context.Context, of shard.LetterFileInfo, off int64, length int) ([]byte, error) {
	b := make([]byte, length)
	return b, s.log.Letters(of, b, off)
}
