package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/storage/objects"
)

// RetentionPolicy is a retention policy for backups, by count or by age. The newest backup is always kept.
type RetentionPolicy struct {
	Newest int
	Age    time.Duration
}

// ParseRetentionPolicy parses a count such as "7" or an age such as "14d".
func ParseRetentionPolicy(text string) (k RetentionPolicy, err error) {
	k.Newest, err = strconv.Atoi(strings.TrimSpace(text))
	if err == nil && k.Newest > 0 {
		return k, nil
	}
	k.Age, err = parse.Duration(text)
	if err == nil && k.Age > 0 {
		return k, nil
	}
	return k, fmt.Errorf("%q: must be a number of backups, or an age such as 14d or 12h", text)
}

// gracePeriod is how long an object must be unreferenced before it is deleted. A running backup may
// be about to reference it.
const gracePeriod = 24 * time.Hour

// PruneResult is the result of Prune.
type PruneResult struct {
	Deleted []string // names of the deleted backups
	Objects int      // number of objects deleted
	Waiting int      // number of unreferenced objects still in their grace period
}

// Prune deletes the backups that k does not retain. Objects that become unreferenced are deleted by
// a call at least a day later.
func Prune(ctx context.Context, s objects.Store, k RetentionPolicy, now time.Time) (*PruneResult, error) {
	list, err := Names(ctx, s)
	if err != nil {
		return nil, err
	}
	out := &PruneResult{}
	var dirs []string // of the deleted backups; no other backup names those of a broker group that was removed
	for i, name := range list {
		made, err := time.Parse(nameLayout, name)
		if err != nil || i == len(list)-1 {
			continue
		}
		if k.Newest > 0 && i >= len(list)-k.Newest || k.Age > 0 && now.Sub(made) <= k.Age {
			continue
		}
		m, err := Load(ctx, s, name)
		if err == nil {
			dirs = m.appendDirs(dirs)
		} else if !errors.Is(err, ErrDamaged) && !errors.Is(err, objects.ErrNotFound) {
			return out, err
		}
		err = s.Delete(ctx, path.Join(backupsDir, name+manifestExt))
		if err != nil {
			return out, err
		}
		out.Deleted = append(out.Deleted, name)
	}
	return out, out.sweep(ctx, s, now, dirs)
}

// sweep deletes the objects that are still unreferenced after their grace period, and records newly
// unreferenced ones. It looks for those in the directories of all backups, and in more.
func (k *PruneResult) sweep(ctx context.Context, s objects.Store, now time.Time, more []string) error {
	named, dirs, err := referenced(ctx, s)
	if err != nil {
		return err
	}
	dirs = slices.Compact(slices.Sorted(slices.Values(append(dirs, more...))))
	notes, err := s.List(ctx, unreferencedDir)
	if err != nil {
		return err
	}
	noted := map[string]bool{}
	for _, n := range notes {
		full := path.Join(unreferencedDir, n.Name)
		old, err := readUnreferenced(ctx, s, full)
		if err != nil {
			return err
		}
		at, parseErr := time.Parse(nameLayout, n.Name)
		due := parseErr != nil || now.Sub(at) >= gracePeriod
		for _, o := range old {
			switch {
			case named[o]:
			case due:
				k.Objects++
				err = s.Delete(ctx, o)
			default:
				noted[o] = true
			}
			if err != nil {
				return err
			}
		}
		if due {
			err = s.Delete(ctx, full)
			if err != nil {
				return err
			}
		}
	}
	k.Waiting = len(noted)
	return k.recordUnreferenced(ctx, s, now, dirs, func(o string) bool { return named[o] || noted[o] })
}

func readUnreferenced(ctx context.Context, s objects.Store, name string) (out []string, err error) {
	b, err := objects.Read(ctx, s, name, maxManifestBytes)
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return out, nil
}

// recordUnreferenced writes a list of the objects in dirs for which known returns false to unreferencedDir, which
// starts their grace period.
func (k *PruneResult) recordUnreferenced(ctx context.Context, s objects.Store, now time.Time, dirs []string,
	known func(string) bool) error {
	var fresh []string
	for _, dir := range dirs {
		list, err := s.List(ctx, dir)
		if err != nil {
			return err
		}
		for _, o := range list {
			if name := path.Join(dir, o.Name); !known(name) {
				fresh = append(fresh, name)
			}
		}
	}
	if len(fresh) == 0 {
		return nil
	}
	k.Waiting += len(fresh)
	b, err := json.Marshal(fresh)
	if err != nil {
		return err
	}
	return putMarker(ctx, s, unreferencedDir, now.UTC().Format(nameLayout), b)
}

// referenced returns all objects that any backup references, and their directories. It fails if a
// manifest is unreadable, because that backup could reference any object.
func referenced(ctx context.Context, s objects.Store) (all map[string]bool, dirs []string, err error) {
	list, err := Names(ctx, s)
	all = map[string]bool{}
	for _, name := range list {
		if err != nil {
			break
		}
		var m *Manifest
		m, err = Load(ctx, s, name)
		if err != nil {
			return nil, nil, fmt.Errorf("not deleting unreferenced objects: %w", err)
		}
		for _, o := range m.objects() {
			all[o.Name] = true
		}
		dirs = m.appendDirs(dirs)
	}
	return all, dirs, err
}

// appendDirs appends the directories of the backup's objects that dirs does not have yet.
func (m *Manifest) appendDirs(dirs []string) []string {
	for _, o := range m.objects() {
		if dir := path.Dir(o.Name); !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
