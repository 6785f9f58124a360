package backups

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/base/release"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// salvageCommand returns the "contrail backup salvage" command. load returns the configuration of the
// surviving node.
func salvageCommand(load func() (config.Config, error)) *cobra.Command {
	return &cobra.Command{
		Use: "salvage LOCATION", Args: cli.ArgsFromUse,
		Short: "Make a backup from the data directory of a stopped node, after most nodes were lost",
		Long: "Make a backup from the data directory of a stopped node. Use it when a majority of the nodes is permanently " +
			"lost, then restore the backup on new nodes. The backup lacks any messages that only the lost nodes had.\n\n" +
			"The data directory stays in place.\n\n" +
			"The manual (docs/recovery.md) explains what a salvaged backup lacks.",
		Example: "  contrail backup salvage /mnt/salvaged --config /etc/contrail/node.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			conf, err := load()
			if err != nil {
				return err
			}
			conf.ApplyNodeEntry()
			store, err := openStore(cmd, args[0])
			if err != nil {
				return err
			}
			s := salvage{conf: conf, out: cmd.OutOrStdout()}
			defer s.close()
			return s.run(cmd, backup.Options{Store: store, Program: release.Version + " " + release.Revision(), Logf: linePrinter(s.out)})
		},
	}
}

type salvage struct {
	conf    config.Config
	out     io.Writer
	closers []io.Closer
}

func (s *salvage) close() {
	for i := len(s.closers) - 1; i >= 0; i-- {
		_ = s.closers[i].Close() // the files were only read
	}
}

func (s *salvage) run(cmd *cobra.Command, o backup.Options) error {
	// Require an empty store: an earlier backup could hold committed entries under the same object
	// names as this node's uncommitted ones.
	if names, err := backup.Names(cmd.Context(), o.Store); err != nil || len(names) > 0 {
		return errors.Join(err, fmt.Errorf("%s must be reachable and must not contain any backups", o.Store))
	}
	checkpoints, _ := filepath.Glob(filepath.Join(s.conf.Dir, "*", "log", "checkpoint"))
	if len(checkpoints) == 0 {
		return fmt.Errorf("no broker group found in %s; specify the node's data directory with --config or --dir", s.conf.Dir)
	}
	lock, err := vfs.OS{}.Lock(filepath.Join(s.conf.Dir, "LOCK"))
	if errors.Is(err, vfs.ErrLocked) {
		return fmt.Errorf("the data directory is in use; stop the node first: %w", err)
	} else if err != nil {
		return fmt.Errorf("cannot lock the data directory: %w", err)
	}
	s.closers = append(s.closers, lock)
	logs, moment := map[string]*shard.Stopped{}, int64(0)
	for _, checkpoint := range checkpoints {
		group := filepath.Base(filepath.Dir(filepath.Dir(checkpoint)))
		logs[group], err = s.open(group)
		if err != nil {
			return fmt.Errorf("broker group %s: %w", group, err)
		}
		moment = max(moment, roundUp(logs[group].NewestMicros))
	}
	groups := slices.Sorted(maps.Keys(logs))
	for _, group := range groups {
		if logs[group].NewestMicros != 0 {
			o.Groups = append(o.Groups, backup.FromStopped(s.conf.Cluster, group, logs[group], moment))
		}
	}
	created, err := backup.Run(cmd.Context(), o)
	err = errors.Join(err, chownToDirOwner(s.conf.Dir)) // opening a log may create files
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "\ncreated backup %s in %s; total size %s\n", created.Name, o.Store, size(created.Bytes()))
	for _, group := range groups {
		if newest := logs[group].NewestMicros; newest == 0 {
			fmt.Fprintf(s.out, "broker group %s: LOST, because this node held no replica of it; restore with --without-group %[1]s\n", group)
		} else {
			fmt.Fprintf(s.out, "broker group %s: complete up to %s\n", group, formatTime(roundUp(newest)))
		}
	}
	if created.Incomplete() != nil {
		fmt.Fprintf(s.out, "WARNING: the backup lacks some earlier messages: %v\n", created.Incomplete())
	}
	fmt.Fprint(s.out, salvageAdvice)
	return nil
}

// roundUp rounds up to a whole millisecond, the precision that is printed, so that restoring to the
// printed time includes the last entry.
func roundUp(micros int64) int64 { return (micros + 999) / 1000 * 1000 }

const salvageAdvice = `
Anything stored after these times is lost, even if it was acknowledged: messages, consumer offsets and settings.
The last messages before these times may have been reported to their producers as failed, and may be duplicates.
The trail is not included. It will be rebuilt from the restored log.
Next, run "contrail restore" with an empty data directory on each node of the new cluster.
`

func (s *salvage) open(group string) (*shard.Stopped, error) {
	o := shard.Options{FS: vfs.OS{}, Dir: filepath.Join(s.conf.Dir, group, "log"),
		SegmentBytes: int64(s.conf.Log.SegmentBytes), Log: slog.New(slog.DiscardHandler)}
	if location := s.conf.Log.Store; location != "" {
		store, err := objects.Open(location, objects.S3{})
		if err != nil {
			return nil, fmt.Errorf("log.store: %w", err)
		}
		offloaded := tiered.New(tiered.Options{Disk: o.FS, Dir: o.Dir, Store: store})
		o.FS, s.closers = offloaded, append(s.closers, offloaded)
	} else if n, _ := tiered.CountOffloaded(o.FS, o.Dir); n > 0 {
		return nil, fmt.Errorf("log.store is not set, but the log has %s", format.Plural(n, "offloaded segment"))
	}
	log, err := shard.OpenStopped(o)
	if err == nil {
		s.closers = append(s.closers, log)
	}
	return log, err
}
