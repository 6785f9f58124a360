package replicas

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/trail"
)

// RestoredDir is the subdirectory of the trail directory from which a node imports a restored trail at its first
// start. ImportFile is the file in it that holds the Import.
const (
	RestoredDir = "restored"
	ImportFile  = "until.json"
)

// Import says where a restored trail ends, and which of its files are not imported yet.
type Import struct {
	clickhouse.Until
	Files []string `json:"files"` // nil if an earlier release did the restore
}

const maxImportBytes = 64 << 20

// restoreTrail loads the trail files left by a restore into the engine, and records a gap for each that is damaged or
// missing. It runs before any query, which would otherwise return incomplete results. It is safe to repeat after an
// interruption.
func (k *keeper) restoreTrail(ctx context.Context, store *clickhouse.Store) error {
	disk, dir := vfs.OS{}, filepath.Join(k.t.o.Dir, RestoredDir)
	names, err := disk.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ".zst") })
	plan, planFile := Import{}, filepath.Join(dir, ImportFile)
	if err := statefile.ReadEither(disk, planFile, maxImportBytes, &plan); statefile.Lost(err) {
		k.t.o.Log.Error("cannot determine where the restored trail ends; starting with an empty trail", "err", err)
		k.stamp.Lost = true
		if err := k.save(); err != nil {
			return err
		}
		return os.RemoveAll(dir)
	} else if err != nil {
		return err
	}
	if plan.Files == nil { // an earlier release did the restore
		plan.Files = names
	}
	total := len(plan.Files)
	k.t.o.Log.Info("restoring the trail from a backup", "files", total)
	for len(plan.Files) > 0 {
		k.t.setNoEngineReason(trail.Starting(fmt.Sprintf("restoring the trail from a backup: %d of %d parts done",
			total-len(plan.Files), total)))
		name := filepath.Join(dir, plan.Files[0])
		if err := k.restoreSlice(ctx, store, name, &plan.Until); err != nil {
			return fmt.Errorf("restore the trail from the backup: %s: %w (to start with an empty trail, delete %s)", name, err, dir)
		}
		plan.Files = plan.Files[1:]
		if err := statefile.WriteTwice(disk, planFile, &plan); err != nil {
			return err
		}
		_ = os.Remove(name) // only to free the space early
	}
	if err := store.FinishRestore(ctx, k.t.o.Node, &plan.Until); err != nil {
		return err
	}
	// Rename first, because a directory that has lost only its plan would count as damaged.
	done := dir + ".tmp"
	return errors.Join(os.RemoveAll(done), os.Rename(dir, done), os.RemoveAll(done))
}

func (k *keeper) restoreSlice(ctx context.Context, store *clickhouse.Store, name string, until *clickhouse.Until) error {
	var of clickhouse.Slice
	_, err := fmt.Sscanf(strings.ReplaceAll(filepath.Base(name), "-", " "), "%s %d %d", &of.Table, &of.Hour, &of.Rows)
	if err != nil {
		return err
	}
	// Verify the file's checksum first, to distinguish a damaged file from an engine failure.
	err = decompress(name, func(r io.Reader) error {
		n, err := io.Copy(io.Discard, r)
		if err == nil && n == 0 && of.Rows > 0 {
			return io.ErrUnexpectedEOF
		}
		return err
	})
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable && !errors.Is(err, fs.ErrNotExist) && !platform.Is(err, syscall.EIO) {
		return err
	}
	if err == nil {
		return decompress(name, func(r io.Reader) error { return store.Restore(ctx, of, until, r) })
	}
	k.t.o.Log.Warn("a file of the restored trail is damaged or missing", "file", name, "err", err)
	hour := time.Unix(of.Hour, 0)
	sources, since := clickhouse.MissingAfterLoss(of.Table, hour.UnixMicro())
	return store.Record(ctx, "damaged/"+filepath.Base(name), k.gapRows("a file of the restored trail was damaged", since,
		max(since, min(hour.Add(time.Hour).UnixMicro(), until.Micros)), sources...))
}

func decompress(name string, read func(io.Reader) error) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := zstd.NewReader(f, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer z.Close()
	return read(z)
}
