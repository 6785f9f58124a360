package remoting

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/seglog"
)

const (
	// backupChunkBytes is the maximum amount of log data in one response. Entries are read whole,
	// so a larger entry takes several requests.
	backupChunkBytes   = 4 << 20
	backupStateTimeout = 5 * time.Second
)

// copyForBackup handles a Contrail extension that reads data for a backup. It is never relayed, so
// that backups can read from a follower. Only super users may call it, because a backup contains
// all messages and users. The "what" field selects the operation:
//
//   - state returns a backup.ReplicaInventory once this replica has applied the given entry. On the leader,
//     it covers everything that was acknowledged before the request.
//   - entries returns bytes, starting at offset, of a portable segment that begins with entry "from" and
//     ends no later than entry "to". The response field size is the segment's total size.
//   - checkpoint returns length bytes at offset of the checkpoint that state listed for entry.
//   - letters returns length bytes at offset of the dead-letter file that state listed with segment
//     and sum.
//   - trail returns this node's backup.TrailState.
//   - trail-slices returns a list of backup.TrailSlice.
//   - trail-rows returns the next bytes, at offset, of the slice identified by table, hour and
//     rows, for the given reader. An empty body marks the end.
//   - ended records that the backup that started age milliseconds ago has succeeded, or has failed
//     if error is set.
//
// A standby site reads all broker groups through one port, and selects one with the fields group and epoch.
//
// The request fails with QUERY_NOT_FOUND if the data has been deleted in the meantime.
func copyForBackup(c *conn, call *rpc.Call, f *wire.Frame) {
	a := args{f: f}
	replica, rejection := c.replicaToCopy(f)
	if rejection != nil {
		fail(call, rejection)
		return
	}
	copies, what := replica.BackupSource(), f.String("what")
	from, to, at, length := a.int("from", 0), a.int("to", 0), a.int("offset", 0), a.int("length", 0)
	entry, segment, sum := a.int("entry", 0), a.int("segment", 0), a.int("sum", 0)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	if at < 0 || length < 0 || length > backupChunkBytes {
		c.reject(call, service.Reject(service.CodeInvalidParameter,
			"invalid offset %d or length %d: neither may be negative, and the maximum length is %d", at, length, backupChunkBytes))
		return
	}
	b, size := make([]byte, length), int64(0)
	var err error
	switch what {
	case "state":
		c.copyState(call, replica, cmp.Or(f.String("group"), c.s.opts.Broker), uint64(entry))
		return
	case "trail", "trail-slices", "trail-rows":
		c.copyTrail(call, f, what, at)
		return
	case "ended":
		c.backupEnded(call, f)
		return
	case "entries":
		b, err = copies.Entries(uint64(from), uint64(to), backupChunkBytes)
		size = int64(len(b))
		b = b[min(at, size):]
		b = b[:min(len(b), backupChunkBytes)]
	case "checkpoint":
		err = copies.Checkpoint(uint64(entry), b, at)
	case "letters":
		err = copies.Letters(shard.LetterFileInfo{Segment: uint64(segment), Sum: uint32(sum)}, b, at)
	default:
		c.reject(call, service.Reject(service.CodeInvalidParameter,
			"invalid field what=%q: must be state, entries, checkpoint, letters, trail, trail-slices, trail-rows or ended", what))
		return
	}
	if err != nil {
		c.reject(call, backupError(err))
		return
	}
	call.OK(b, rpc.Field{Name: "size", Value: strconv.FormatInt(size, 10)})
}

const maxBackupErrorBytes = 1000 // bytes

func (c *conn) backupEnded(call *rpc.Call, f *wire.Frame) {
	if c.s.opts.Node == nil {
		c.reject(call, errNoCluster)
		return
	}
	a := args{f: f}
	age := a.int("age", -1)
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	now := time.Now().UnixMilli()
	if age < 0 || age > now {
		c.reject(call, service.Reject(service.CodeInvalidParameter, "invalid age %d: must be the number of milliseconds since the backup started",
			age))
		return
	}
	outcome := inspect.Backups{Succeeded: now - age}
	if why := f.String("error"); why != "" {
		outcome = inspect.Backups{Failed: now - age, Why: inspect.Cut(why, maxBackupErrorBytes)}
	}
	err := c.s.opts.Node.BackupEnded(outcome)
	if err != nil {
		call.Fail(service.CodeSystemError, "%v", err)
		return
	}
	call.OK(nil)
}

func (c *conn) copyState(call *rpc.Call, s *shard.Shard, group string, entry uint64) {
	ctx, cancel := context.WithTimeout(context.Background(), backupStateTimeout)
	defer cancel()
	err := s.Wait(ctx, entry)
	if err == nil && s.Leads() {
		err = s.Barrier(ctx)
	}
	h := backup.ReplicaInventory{Cluster: c.s.opts.Cluster, Group: group}
	if err == nil {
		h.Inventory, err = s.BackupSource().Inventory()
	}
	if err != nil {
		c.reject(call, backupError(err))
		return
	}
	call.JSON(h)
}

// TrailCopies provides read access to the trail for backups.
type TrailCopies interface {
	TrailState() backup.TrailState
	TrailSlices(context.Context) ([]backup.TrailSlice, error)
	// TrailRows returns the next chunk of a slice, at offset off. It returns shard.ErrFileGone if
	// the reader has been idle for too long.
	TrailRows(reader string, of backup.TrailSlice, off int64) ([]byte, error)
}

const trailListTimeout = 20 * time.Second

func (c *conn) copyTrail(call *rpc.Call, f *wire.Frame, what string, at int64) {
	trail := c.s.opts.Trail
	if trail == nil {
		call.JSON(backup.TrailState{Unavailable: "the node keeps none"})
		return
	}
	if what == "trail" {
		call.JSON(trail.TrailState())
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), trailListTimeout)
	defer cancel()
	if what == "trail-slices" {
		list, err := trail.TrailSlices(ctx)
		if err != nil {
			c.reject(call, backupError(err))
			return
		}
		call.JSON(list)
		return
	}
	a := args{f: f}
	of := backup.TrailSlice{Table: f.String("table"), Hour: a.int("hour", 0), Rows: uint64(a.int("rows", 0))}
	if err := a.parseError(); err != nil {
		c.reject(call, err)
		return
	}
	b, err := trail.TrailRows(f.String("reader"), of, at)
	if err != nil {
		c.reject(call, backupError(err))
		return
	}
	call.OK(b)
}

func backupError(err error) *service.Error {
	code := service.CodeSystemError
	if errors.Is(err, seglog.ErrCompacted) || errors.Is(err, shard.ErrFileGone) {
		code = service.CodeQueryNotFound
	}
	return service.Reject(code, "%v", err)
}
