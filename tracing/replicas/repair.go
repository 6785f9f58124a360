package replicas

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/tracing/clickhouse"
	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/inventory"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Each engine process goes through three steps before it serves the trail. First the inventory repairs the directory
// while the engine is stopped. Then the engine starts. Finally admit records the lost rows as gaps, so that no query
// treats their absence as proof that nothing happened. Damage that is found later restarts the engine.

// Limits on the parts that are read completely at a start because the inventory does not have them yet. Damage in the
// others is found when a query or a merge reads them.
const (
	maxCheckedPartBytes = 16 << 20
	maxCheckedBytes     = 256 << 20
	maxCheckedParts     = 256
)

// partsToCheck returns the newest parts within those limits. A crash is most likely to have damaged them.
func partsToCheck(unlisted []inventory.Part) (parts []inventory.Part) {
	slices.SortFunc(unlisted, func(a, b inventory.Part) int { return cmp.Compare(b.WrittenMicros, a.WrittenMicros) })
	left := int64(maxCheckedBytes)
	for _, p := range unlisted {
		if p.Bytes <= min(left, maxCheckedPartBytes) && len(parts) < maxCheckedParts {
			parts, left = append(parts, p), left-p.Bytes
		}
	}
	return parts
}

var (
	errNeedsRepair = errors.New("a file of the trail is damaged; restarting to repair it")
	errUnusable    = errors.New("the trail engine cannot use its damaged directory")
)

func (k *keeper) engineDir() string  { return filepath.Join(k.t.o.Dir, engineDirName) }
func (k *keeper) damagedDir() string { return filepath.Join(k.t.o.Dir, "damaged") }

func (k *keeper) keepFor() time.Duration {
	return cmp.Or(k.t.o.KeepFor, clickhouse.DefaultKeepFor)
}

// connect returns a store that uses an engine before it is admitted.
func (k *keeper) connect(ctx context.Context, e *engine.Engine) (*clickhouse.Store, error) {
	return clickhouse.Open(ctx, clickhouse.Options{KeepFor: k.keepFor(), Log: k.t.o.Log, OwnHeader: engine.ReadersHeader,
		Alone: true, Dial: func(ctx context.Context) (net.Conn, error) { return e.Dial(ctx) }})
}

func (k *keeper) openInventory() (err error) {
	k.files, err = inventory.Open(inventory.Options{
		Dir: k.engineDir(), File: k.engineDir() + ".inventory", Damaged: k.damagedDir(),
		Database: clickhouse.DefaultDatabase, Permanent: clickhouse.Permanent, Migrations: clickhouse.MigrationsTable,
		Retention:    func(table string) time.Duration { return clickhouse.Retention(table, k.keepFor()) },
		AddedColumns: clickhouse.AddedColumns, KeepFor: k.keepFor(), Log: k.t.o.Log})
	return err
}

// repair implements engine.Options.BeforeStart. It runs on the supervisor's goroutine.
func (k *keeper) repair() error {
	if inside, _ := k.paths(); !exists(inside) { // run notices this too, and starts over
		return errors.New("the engine's directory was deleted")
	}
	return k.files.Repair(filepath.Base(k.options.Library))
}

// maxFailedOpens is how often in a row damage may keep the engine from opening its directory, or from loading the tables,
// before the directory counts as unusable.
const maxFailedOpens = 3

// unusable returns errUnusable, with the last cause, if the latest failures to open the directory all show damage.
func unusable(failures []error) error {
	n := len(failures)
	if n < maxFailedOpens || slices.ContainsFunc(failures[n-maxFailedOpens:], func(err error) bool { return !clickhouse.Unloadable(err) }) {
		return nil
	}
	return fmt.Errorf("%w: %w", errUnusable, failures[n-1])
}

// awaitAdmission admits a new process of the engine once it is up. It returns how long to wait before the next call, or 0
// if the engine is usable.
func (k *keeper) awaitAdmission(ctx context.Context) (wait time.Duration, err error) {
	if _, err := k.t.usableEngine(); err == nil {
		return 0, nil
	}
	k.state.Store(nil) // it does not have the gaps that admit may record
	k.listed = time.Time{}
	e := k.t.engine.Load()
	if err := unusable(e.FailedOpens()); err != nil {
		return 0, err
	}
	if up, _ := e.Up(); !up {
		return enginePollInterval, nil
	}
	process := e.Starts()
	err = k.admit(ctx, e)
	if !k.launched.IsZero() && !errors.Is(err, errNeedsRepair) {
		telemetry.EngineStarted(k.launched, k.options.Library, err)
		k.launched = time.Time{}
	}
	switch up, _ := e.Up(); {
	case err == nil:
		k.t.admitted.Store(int64(process))
		k.t.setNoEngineReason(errEngineStarting) // for the next process
		return 0, nil
	case !up || e.Starts() != process: // the supervisor has reported why
		return enginePollInterval, nil
	case errors.Is(err, errNeedsRepair):
		return enginePollInterval, err
	}
	k.t.setNoEngineReason(fmt.Errorf("the embedded engine is not ready: %w", err))
	if k.failedLoads > 0 {
		return inspect.ReportInterval, err
	}
	return refillRetryInterval, err
}

// admit prepares a new process of the engine for queries and writes.
func (k *keeper) admit(ctx context.Context, e *engine.Engine) error {
	store, err := k.connect(ctx, e)
	if err != nil {
		return err
	}
	defer store.Close()
	if err := store.Prepare(ctx); err != nil {
		k.failedLoads++
		if !clickhouse.Unloadable(err) {
			k.failedLoads = 0
		}
		if k.failedLoads >= maxFailedOpens {
			k.failedLoads = 0
			return fmt.Errorf("%w: %w", errUnusable, err)
		}
		return err
	}
	k.failedLoads = 0
	unlisted, err := k.files.Unlisted()
	if err != nil {
		return err
	}
	checked := partsToCheck(unlisted)
	if len(checked) < len(unlisted) {
		k.t.o.Log.Info("checking only the newest small parts of the trail before it serves", "checked", len(checked), "parts", len(unlisted))
	}
	if err := k.checkParts(ctx, store, checked); err != nil {
		return err
	}
	losses := k.files.Losses()
	err = k.recordDamage(ctx, store, losses)
	if err == nil {
		err = k.restoreTrail(ctx, store)
	}
	if err == nil {
		err = k.files.Accept(filepath.Base(k.options.Library), losses)
	}
	if err == nil {
		err = k.recordLoss(ctx, store)
	}
	return err
}

// checkParts has the engine verify parts. It returns errNeedsRepair if they or any others are damaged.
func (k *keeper) checkParts(ctx context.Context, store *clickhouse.Store, parts []inventory.Part) error {
	for _, p := range parts {
		intact, err := store.PartIntact(ctx, p.Table, p.Name)
		if err != nil {
			return fmt.Errorf("check part %s of table %s: %w", p.Name, p.Table, err)
		}
		if !intact {
			k.files.Condemn(p)
		}
	}
	if k.files.NeedsRepair() {
		return errNeedsRepair
	}
	return nil
}

// scrubPause is how many times as long as a scrub that found nothing the next one must wait. It keeps errors that have
// another cause from making the engine read its files all the time.
const scrubPause = 10

// vagueScrubPause is how long after a scrub that found nothing an error with other common causes may start the next one.
const vagueScrubPause = 6 * time.Hour

// watchFiles runs until ctx is done. When a query or a merge fails in a way that suggests damage, it scrubs the parts, and
// restarts the engine at the first one that is damaged. It runs in a separate goroutine.
func (k *keeper) watchFiles(ctx context.Context, e *engine.Engine) {
	store, since, wait := k.replica.store, time.Now(), stampInterval
	var scrubbed time.Time
	for {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return
		}
		wait = stampInterval
		now := time.Now()
		suspect, err := store.SuspectsDamage(ctx, since, now.Sub(scrubbed) > vagueScrubPause)
		if suspect {
			for _, p := range k.files.Parts() {
				if err = k.checkParts(ctx, store, []inventory.Part{p}); err != nil {
					break
				}
			}
		}
		switch {
		case errors.Is(err, errNeedsRepair):
			e.Restart(err)
		case suspect && err == nil: // since advances only here, so a vague error is postponed and not forgotten
			since, scrubbed, wait = now, now, max(wait, scrubPause*time.Since(now))
		case suspect && ctx.Err() == nil:
			wait = max(wait, scrubPause*time.Since(now))
			k.t.o.Log.Warn("cannot check the trail's files", "err", err)
		}
	}
}

// updateInventory adds the new parts to the inventory. It returns errNeedsRepair if one has vanished.
func (k *keeper) updateInventory() error {
	err := k.files.Update()
	if k.files.NeedsRepair() {
		return errNeedsRepair
	}
	return err
}

// recordDamage records a gap for each lost part, unless its contents can be computed again.
func (k *keeper) recordDamage(ctx context.Context, store *clickhouse.Store, losses []inventory.Loss) error {
	var gaps []trail.Shipped
	var rollupFrom, rollupTo, lostTotalsFrom int64
	for _, l := range losses {
		if l.Table == clickhouse.PlacesTable {
			if err := store.DistrustPlaces(ctx, l.ToMicros); err != nil {
				return err
			}
		}
		sources, since := clickhouse.MissingAfterLoss(l.Table, l.FromMicros)
		// After a power loss, the engine falls back on the parts from which the newest ones were merged. The rest is in
		// the gap that recordLoss reports.
		if k.stamp.PowerLoss && l.WrittenMicros >= k.stamp.SyncedMicros {
			continue
		}
		gaps = append(gaps, k.gapRows("a file of the trail was damaged", since, l.ToMicros, sources...)...)
		// A refill adds the rows to the totals again, so the totals must not include them until then.
		if l.Table == clickhouse.RollupTable || len(k.t.replicas) > 1 && since > 0 {
			rollupFrom, rollupTo = earliest(rollupFrom, l.FromMicros), max(rollupTo, l.ToMicros)
		}
		if l.Table == clickhouse.RollupTable {
			lostTotalsFrom = earliest(lostTotalsFrom, l.FromMicros)
		}
	}
	if rollupTo > 0 {
		k.t.setNoEngineReason(trail.Starting("rebuilding the trail's totals after damage to a file"))
		since, err := store.RebuildRollup(ctx, rollupFrom, rollupTo)
		if err != nil {
			return fmt.Errorf("rebuild the trail's totals: %w", err)
		}
		if lostTotalsFrom > 0 && lostTotalsFrom < since {
			gaps = append(gaps, k.gapRows("a file with the trail's totals was damaged", lostTotalsFrom, since, bothSources...)...)
		}
	}
	return store.Record(ctx, "damaged/"+rand.Text(), gaps)
}

// earliest returns the smaller of two times, of which the first is 0 if it is not set.
func earliest(a, b int64) int64 {
	if a == 0 {
		return b
	}
	return min(a, b)
}

var bothSources = []string{trail.SourceLog, trail.SourceJournal}

// gapRows logs a gap, and returns its rows for ship_log.
func (k *keeper) gapRows(cause string, fromMicros, toMicros int64, sources ...string) (rows []trail.Shipped) {
	missing := map[string]string{trail.SourceLog: "messages and acknowledgments", trail.SourceJournal: "delivery records"}
	for _, source := range sources {
		rows = append(rows, trail.Shipped{AtMicros: time.Now().UnixMicro(), Node: k.t.o.Node, Source: source,
			FromMicros: fromMicros, ToMicros: toMicros, NotRecorded: 1,
			Reason: cause + ", so " + missing[source] + " may be missing"})
	}
	if len(rows) > 0 {
		k.t.o.Log.Warn("the trail has a gap", "cause", cause, "since", time.UnixMicro(fromMicros), "until", time.UnixMicro(toMicros))
	}
	return rows
}

// setAside moves away a directory that the engine cannot use although the inventory found nothing to repair. It first
// rules out other causes: the same engine must have written the directory, must have access to all of it, and must work
// with an empty one.
func (k *keeper) setAside(ctx context.Context, why error) error {
	if k.files.WrittenByOther(filepath.Base(k.options.Library)) || !exists(filepath.Join(k.engineDir(), "metadata")) {
		return why
	}
	if err := checkAccess(k.engineDir()); err != nil {
		return fmt.Errorf("%w; %w", err, why)
	}
	o := k.options
	o.Dir, o.BeforeStart, o.Cut = filepath.Join(k.damagedDir(), "probe"), nil, nil
	probe, err := engine.Start(ctx, o)
	if err != nil {
		return err
	}
	soon, cancel := context.WithTimeout(ctx, engineRetryInterval)
	defer cancel()
	store, err := k.connect(soon, probe)
	if err == nil {
		err = errors.Join(probe.Ready(soon), store.Ready(soon), store.Close())
	}
	if err := errors.Join(err, probe.Close(), os.RemoveAll(o.Dir)); err != nil {
		return err
	}
	to := filepath.Join(k.damagedDir(), fmt.Sprint(time.Now().Unix(), "-engine"))
	k.t.o.Log.Error("replacing the trail engine's damaged directory with an empty one", "moved_to", to, "err", why)
	return os.Rename(k.engineDir(), to)
}

// checkAccess returns an error unless this process can read and write everything below dir.
func checkAccess(dir string) error {
	// The separator makes WalkDir follow dir if it is a symbolic link.
	return filepath.WalkDir(dir+string(filepath.Separator), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.Type()&fs.ModeSymlink != 0 {
			return err
		}
		if err := platform.CheckAccess(path); err != nil {
			return &fs.PathError{Op: "read and write", Path: path, Err: err}
		}
		return nil
	})
}
