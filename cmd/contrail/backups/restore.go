package backups

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/ship"
)

// RestoreCommand returns the "contrail restore" command.
func RestoreCommand() *cobra.Command {
	var node cli.NodeFlags
	c := Restore(node.Load)
	node.Define(c)
	return c
}

// Restore is like RestoreCommand, without the flags for a node's settings. load returns the configuration of the node to restore.
func Restore(load func() (config.Config, error)) *cobra.Command {
	p, to, standby := &storeFlags{}, "", false
	var without []string
	c := &cobra.Command{
		Use: "restore LOCATION", Short: "Restore a node's data directory from a backup, before the node's first start", Args: cli.ArgsFromUse,
		Example: "  contrail restore /mnt/backups --config /etc/contrail/node.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			at, err := parseTime(to)
			if err != nil {
				return err
			}
			r := &restorer{out: cmd.OutOrStdout(), without: slices.Compact(slices.Sorted(slices.Values(without)))}
			rate, err := p.rateLimit()
			if err == nil {
				r.conf, err = load()
			}
			if err == nil {
				err = r.setStandby(standby)
			}
			if err == nil {
				r.store, err = openStore(cmd, args[0])
			}
			if err == nil {
				r.store = backup.Paced(r.store, rate)
				r.plan, err = backup.Choose(cmd.Context(), r.store, at, r.without...)
			}
			if err != nil {
				return err
			}
			if !r.standby {
				r.planTrail(p.withoutTrail)
			}
			return r.run(cmd)
		},
	}
	endpointFlag(c.Flags())
	c.Flags().StringVar(&to, "to", "", "point in time to restore, such as 2026-12-24T08:15:00+01:00 (default: the newest backup)")
	c.Flags().BoolVar(&p.withoutTrail, "without-trail", false, "do not restore the trail; rebuild it from the restored log")
	c.Flags().StringSliceVar(&without, "without-group", nil,
		"broker groups to discard, with all of their messages; they count as removed by force")
	c.Flags().BoolVar(&standby, "standby", false, "restore a node of the standby site, which then follows the primary")
	c.Flags().StringVar(&p.rate, "rate", "0", "maximum bytes per second to read from the backup; 0 means no limit")
	return c
}

func parseTime(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, err := parse.Time(text, time.Now())
	if err != nil {
		return at, fmt.Errorf("--to: %w", err)
	}
	return at, nil
}

// restorer restores one node's data directory.
type restorer struct {
	out     io.Writer
	conf    config.Config
	store   objects.Store
	plan    *backup.RestorePlan
	meter   backup.ProgressMeter
	trail   bool // whether the trail is restored too
	until   clickhouse.Until
	standby bool
	without []string // the broker groups to leave out, sorted

	topology topology.Topology // the one with which the restored cluster starts
}

func (r *restorer) setStandby(standby bool) error {
	r.standby = standby
	switch {
	case standby && r.conf.Site.Peer == "":
		return errors.New("--standby requires the site settings (docs/standby.md)")
	case standby && len(r.without) > 0:
		return errors.New("a standby needs every broker group of the primary, so --standby rules out --without-group")
	case !standby && r.conf.Site.StartsAsStandby():
		return errors.New("site.startAs is standby: add --standby, or remove that setting to restore a primary")
	}
	return nil
}

// ignoredFiles may exist in a directory that counts as empty: the node's lock file, the key that encrypts user secrets,
// and the engine's cache under its usual names. The volume may have been prepared with another CONTRAIL_CACHE.
var ignoredFiles = []string{"LOCK", "receipts.key", "receipts.key.copy", "receipts.old.key", "cache", ".cache"}

// volumeFiles are the entries that file systems and storage appliances put in a new volume.
var volumeFiles = []string{"lost+found", ".snapshot", ".snapshots", ".zfs", ".trashcan"}

// holdsCache reports whether path is the engine's cache directory, or one of its parents.
func holdsCache(path string) bool {
	entry, statErr := os.Stat(path)
	cache, err := engine.DefaultCacheDir()
	if statErr != nil || err != nil {
		return false
	}
	for ; cache != filepath.Dir(cache); cache = filepath.Dir(cache) {
		if info, err := os.Stat(cache); err == nil && os.SameFile(info, entry) {
			return true
		}
	}
	return false
}

// countsAsEmpty reports whether a restore may proceed beside an entry of the data directory.
func countsAsEmpty(dir, name string) bool {
	path := filepath.Join(dir, name)
	for _, data := range []string{"log", "ship"} { // a broker group may have any name, and the cache may be below the trail
		if _, err := os.Stat(filepath.Join(path, data)); err == nil {
			return false
		}
	}
	return slices.Contains(ignoredFiles, name) || slices.Contains(volumeFiles, name) || holdsCache(path)
}

func (r *restorer) run(cmd *cobra.Command) error {
	dir, disk := r.conf.Dir, vfs.OS{}
	err := r.checkGroups()
	if err == nil {
		err = checkEmpty(dir)
	}
	if err == nil {
		err = disk.MkdirAll(dir)
	}
	if err != nil {
		return err
	}
	lock, err := disk.Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	defer lock.Close()
	need := r.plan.Bytes() + int64(len(r.plan.Groups)*3)*int64(r.conf.Log.SegmentBytes)
	_, free, err := disk.Usage(dir)
	if err == nil && free < need {
		err = fmt.Errorf("not enough disk space: %s has %s free, but the log needs %s", dir, size(free), size(need))
	}
	if err == nil {
		err = vfs.WriteFileAtomic(disk, filepath.Join(dir, backup.Unfinished), []byte(r.plan.Backup+"\n"))
	}
	if err != nil {
		return err
	}
	r.meter = backup.ProgressMeter{Logf: linePrinter(r.out), Verb: "read", Total: r.plan.Bytes()}
	for i := range r.plan.Groups {
		err = r.group(cmd, &r.plan.Groups[i])
		if err != nil {
			return r.plan.GroupError(r.plan.Groups[i].Name, fmt.Errorf("%w; empty %s before you try again", err, dir))
		}
	}
	if err := r.saveTopology(); err != nil {
		return fmt.Errorf("topology: %w; empty %s before you try again", err, dir)
	}
	err = r.restoreTrail(cmd.Context())
	if err != nil {
		return fmt.Errorf("trail: %w; empty %s before you try again", err, dir)
	}
	if r.standby {
		if err := site.MarkStandby(r.conf.Dir, r.conf.Site.Name); err != nil {
			return err
		}
	}
	err = errors.Join(chownToDirOwner(dir), disk.Remove(filepath.Join(dir, backup.Unfinished)), disk.SyncDir(dir))
	if err != nil {
		return err
	}
	r.describeTime()
	if n := len(r.members()); n > 1 && !r.standby {
		fmt.Fprintf(r.out, "restore all of the nodes %v with the same flags, then start them\n", r.members())
	}
	return nil
}

// checkEmpty returns an error if dir contains anything that does not count as empty.
func checkEmpty(dir string) error {
	names, err := vfs.OS{}.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	names = slices.DeleteFunc(names, func(n string) bool { return countsAsEmpty(dir, n) })
	if slices.Contains(names, backup.Unfinished) {
		return fmt.Errorf("a restore into %s was interrupted; empty the directory first", dir)
	}
	if len(names) > 0 {
		return fmt.Errorf("data directory %s is not empty (%s); a restore needs a new or empty directory", dir, abbreviate(names))
	}
	return nil
}

func abbreviate(names []string) string {
	if len(names) > 3 {
		names = append(slices.Clone(names[:3]), "…")
	}
	return strings.Join(names, ", ")
}

// members returns the IDs of the nodes that hold a replica of each broker group.
func (r *restorer) members() []uint64 {
	if c := &r.conf.Replication; c.On() {
		return c.InitialMembers()
	}
	return []uint64{1}
}

func (r *restorer) group(cmd *cobra.Command, g *backup.GroupPlan) error {
	id := max(r.conf.Replication.ID, 1)
	if !r.conf.Replication.On() {
		id = 1
	}
	extraIdentity := ""
	// All replicas must be restored the same way, because a node that was restored without the trail would derive it
	// from the log and write it a second time. This text is part of the restored log's identity, so it must not
	// change.
	if r.trail {
		extraIdentity = " with its trail"
	}
	start := time.Now()
	end, err := backup.Restore(cmd.Context(), r.store, r.plan, g, backup.Target{
		Options: shard.Options{FS: vfs.OS{}, Dir: filepath.Join(r.conf.Dir, g.Name, "log"), ID: id, Mirror: r.standby,
			SegmentBytes: int64(r.conf.Log.SegmentBytes)},
		Members: r.members(), Topology: r.topology, ExtraIdentity: extraIdentity, Progress: r.meter.Add,
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(r.out, "broker group %s: restored up to log entry %d in %s\n", g.Name, end.Index,
		time.Since(start).Round(time.Millisecond))
	if g.Backup < r.plan.Backup {
		fmt.Fprintf(r.out, "broker group %s is not in backup %s, so it comes from backup %s\n", g.Name, r.plan.Backup, g.Backup)
	}
	if g.Missing != "" {
		fmt.Fprintf(r.out, "warning: this backup is incomplete: %s; to restore an earlier backup, find its time with contrail backup list and pass it to --to\n", g.Missing)
	}
	if !r.trail {
		return nil
	}
	r.until.Positions[g.Name] = end.Pos
	next := ship.StartPosition{Next: end.Index + 1, Position: end.Pos, Term: end.Term, Micros: end.Micros}
	err = ship.Begin(vfs.OS{}, r.conf.ShipDir(g.Name), next)
	for _, standby := range r.conf.TrailNodes()[1:] {
		err = errors.Join(err, ship.Begin(vfs.OS{}, r.conf.StandbyShipDir(standby, g.Name), next))
	}
	return err
}
