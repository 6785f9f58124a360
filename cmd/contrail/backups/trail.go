package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/replicas"
)

// planTrail decides whether to restore the trail along with the log. If not, the trail is rebuilt
// from the retained log.
func (r *restorer) planTrail(without bool) {
	r.conf.ApplyNodeEntry() // determines which nodes store the trail
	r.until = clickhouse.Until{Micros: r.plan.To, Positions: map[string]int64{}}
	r.trail = !without && len(r.plan.Trail) > 0 && r.conf.Trail.Engine == config.TrailEmbedded
	if !r.trail && !without && r.conf.Trail.Engine != config.TrailOff {
		fmt.Fprintln(r.out, "the trail is not restored; it will be rebuilt from the restored log")
	}
}

// restoreTrail downloads the trail's objects if this node stores a replica of the trail.
func (r *restorer) restoreTrail(ctx context.Context) error {
	c := &r.conf
	if !r.trail || c.Replication.On() && !slices.Contains(c.TrailNodes(), c.Replication.ID) {
		return nil
	}
	dir := filepath.Join(c.TrailDir(), replicas.RestoredDir)
	err := vfs.OS{}.MkdirAll(dir)
	if err != nil {
		return err
	}
	copier := backup.NewTrailCopier(r.store, 0) // the store limits the rate
	plan := replicas.Import{Until: r.until}
	for i := range r.plan.Trail {
		t := &r.plan.Trail[i]
		plan.Files = append(plan.Files, path.Base(t.Name))
		err = downloadTrail(ctx, copier, t, filepath.Join(dir, path.Base(t.Name)))
		if err != nil {
			return err
		}
	}
	err = statefile.WriteTwice(vfs.OS{}, filepath.Join(dir, replicas.ImportFile), &plan)
	if err == nil {
		fmt.Fprintf(r.out, "trail: downloaded %s, which the node will import at its first start\n",
			format.Plural(len(r.plan.Trail), "file"))
	}
	return err
}

func downloadTrail(ctx context.Context, copier *backup.TrailCopier, t *backup.Trail, name string) error {
	f, err := platform.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o640)
	if err != nil {
		return err
	}
	w := bufio.NewWriterSize(f, 1<<20)
	err = copier.Copy(ctx, t, w)
	if err == nil {
		err = w.Flush()
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
