package backup

import (
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/storage/objects"
)

// Keeping says which backups stay: the newest ones by number, or those that are not older than an age. The newest one
// always stays.
type Keeping struct {
	Newest int
	Age    time.Duration
}

// ParseKeeping reads 7 or 14d.
func ParseKeeping(text string) (k Keeping, err error) {
	k.Newest, err = strconv.Atoi(strings.TrimSpace(text))
	if err == nil && k.Newest > 0 {
		return k, nil
	}
	k.Age, err = parse.Duration(text)
	if err == nil && k.Age > 0 {
		return k, nil
	}
	return k, fmt.Errorf("%q: a number of backups is possible, or an age like 14d or 12h", text)
}

// unnamedFor is how long no backup has named an object before it goes: one that runs now may be about to.
const unnamedFor = 24 * time.Hour

// Kept is what Keep did.
type Kept struct {
	Deleted []string // backups
	Objects int      // that went
	Waiting int      // that no backup names, and go in a day
}

// Keep deletes older backups. Objects that no backup names go a day later, with the next call.
func Keep(ctx context.Context, s objects.Store, k Keeping, now time.Time) (*Kept, error) {
	list, err := Names(ctx, s)
	if err != nil {
		return nil, err
	}
	out := &Kept{}
	for i, name := range list {
		made, err := time.Parse(nameLayout, name)
		if err != nil || i == len(list)-1 {
			continue
		}
		if k.Newest > 0 && i >= len(list)-k.Newest || k.Age > 0 && now.Sub(made) <= k.Age {
			continue
		}
		err = s.Delete(ctx, path.Join(backupsFolder, name+manifestExt))
		if err != nil {
			return out, err
		}
		out.Deleted = append(out.Deleted, name)
	}
	return out, out.sweep(ctx, s, now)
}

// sweep deletes objects that were noted a day ago and that still nobody names, and notes those that nobody names now.
func (k *Kept) sweep(ctx context.Context, s objects.Store, now time.Time) error {
	named, folders, err := named(ctx, s)
	if err != nil {
		return err
	}
	notes, err := s.List(ctx, unnamedFolder)
	if err != nil {
		return err
	}
	noted := map[string]bool{}
	for _, n := range notes {
		full := path.Join(unnamedFolder, n.Name)
		old, err := unnamedOf(ctx, s, full)
		if err != nil {
			return err
		}
		at, err := time.Parse(nameLayout, n.Name)
		due := err != nil || now.Sub(at) >= unnamedFor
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
	return k.note(ctx, s, now, folders, func(o string) bool { return named[o] || noted[o] })
}

func unnamedOf(ctx context.Context, s objects.Store, name string) (out []string, err error) {
	b, err := objects.Read(ctx, s, name, manifestMax)
	if err == nil {
		err = json.Unmarshal(b, &out)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return out, nil
}

// note writes down what is in the folders and not known.
func (k *Kept) note(ctx context.Context, s objects.Store, now time.Time, folders []string,
	known func(string) bool) error {
	var fresh []string
	for _, dir := range folders {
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
	return note(ctx, s, unnamedFolder, now.UTC().Format(nameLayout), b)
}

// named are all objects that a backup names, and the folders in which they are. A backup that cannot be read might name
// anything, so nothing goes.
func named(ctx context.Context, s objects.Store) (all map[string]bool, folders []string, err error) {
	list, err := Names(ctx, s)
	all = map[string]bool{}
	for _, name := range list {
		if err != nil {
			break
		}
		var m *Manifest
		m, err = Load(ctx, s, name)
		if err != nil {
			return nil, nil, fmt.Errorf("nothing is deleted but backups: %w", err)
		}
		for _, o := range m.objects() {
			all[o.Name] = true
			if dir := path.Dir(o.Name); !slices.Contains(folders, dir) {
				folders = append(folders, dir)
			}
		}
	}
	return all, folders, err
}
