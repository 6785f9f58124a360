package shard

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// RetainedFile is the result of verifying one file of retained messages.
type RetainedFile struct {
	Path      string
	Messages  int
	Offloaded bool // it is in tiered storage, and was not verified
	Err       error
}

// Damaged reports whether the file is corrupt or missing, as opposed to unreadable for another reason.
func (f RetainedFile) Damaged() bool { return lost(f.Err) }

// VerifyRetained verifies the files of retained messages in a replica's directory, including those of which only the index
// is left.
func VerifyRetained(fsys vfs.FS, dir string) (all []RetainedFile, err error) {
	names, err := fsys.List(dir)
	seen := map[keptName]bool{}
	for _, base := range names {
		name, ok := parseKept(base)
		if !ok || seen[name] {
			continue
		}
		seen[name] = true
		all = append(all, verifyRetained(fsys, filepath.Join(dir, name.String())))
	}
	return all, err
}

func verifyRetained(fsys vfs.FS, path string) RetainedFile {
	if handle, err := fsys.OpenRead(path); err == nil {
		defer handle.Close()
		if _, remote := handle.(seglog.OffloadedFile); remote {
			return RetainedFile{Path: path, Offloaded: true}
		}
	}
	f, err := retained.Open(fsys, path)
	if err != nil {
		return RetainedFile{Path: path, Err: err}
	}
	return RetainedFile{Path: path, Messages: f.Len(), Err: errors.Join(f.Verify(), f.Close())}
}

// LostRange is the offsets [From, To) of a queue, which could not be salvaged. Without a topic, it is To messages that no index
// lists: those of lite topics, and resent copies.
type LostRange struct {
	Topic    string
	QueueID  int32
	From, To int64
}

// SalvageRetained rewrites a damaged file with the messages that still match its index, and moves the original to the
// directory "damaged". The other messages keep their offsets, and fail their checksums. The replica must be stopped.
func SalvageRetained(fsys vfs.FS, path string) (saved int, gone []LostRange, err error) {
	dir := filepath.Dir(path)
	name, _ := parseKept(filepath.Base(path))
	lock, err := fsys.Lock(filepath.Join(dir, "LOCK"))
	if err != nil {
		return 0, nil, fmt.Errorf("stop the node first: %w", err)
	}
	defer lock.Close()
	var m savedMembership
	if statefile.Read(fsys, filepath.Join(dir, membersFile), maxRepairFileBytes, &m) == nil && len(m.Voters) > 2 {
		return 0, nil, errors.New("other replicas have these messages: start the node, and it copies them")
	}
	var rows []keptRow
	err = queue.ReadRetained(fsys, dir, name.segment, name.indexSuffix(), func(q *queue.Queue, offset int64, r queue.Row) {
		rows = append(rows, keptRow{Row: r, queue: q, offset: offset})
	})
	if err != nil {
		return 0, nil, fmt.Errorf("its index is damaged too, so move both files away and reset the groups past their messages: %w", err)
	}
	b, err := vfs.ReadFile(fsys, path, math.MaxInt64)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return 0, nil, err
	}
	found := intactMessages(b, rows)
	saved = len(found)
	for _, r := range rows {
		if found[r.Pos] != nil {
			continue
		}
		found[r.Pos] = r.placeholder()
		if n := len(gone) - 1; n >= 0 && gone[n] == (LostRange{r.queue.Topic, r.queue.ID, gone[n].From, r.offset}) {
			gone[n].To++
		} else {
			gone = append(gone, LostRange{r.queue.Topic, r.queue.ID, r.offset, r.offset + 1})
		}
	}
	if f, err := retained.Open(fsys, path); err == nil {
		if unlisted := f.Len() - len(found); f.Lite && unlisted > 0 {
			gone = append(gone, LostRange{To: int64(unlisted)})
		}
		_ = f.Close()
	}
	return saved, gone, replaceDamaged(fsys, dir, name, found)
}

// intactMessages searches b for the messages in rows, and for resent copies and those of lite topics, which have no rows. It returns them by position.
func intactMessages(b []byte, rows []keptRow) map[int64]message.View {
	sums, found := map[int64]uint32{}, map[int64]message.View{}
	for _, r := range rows {
		sums[r.Pos] = r.Sum
	}
	for len(b) > 4 {
		skip := 1
		if size := int(binary.BigEndian.Uint32(b)); size > 4 && size <= len(b) {
			if v, err := message.Parse(b[:size]); err == nil && v.BodyIntact() {
				hasNoRow := message.IsLite(v.QueueID()) || keyOnly(v) && isResent(v)
				if sum, ok := sums[v.Position()]; ok && sum == v.EnvelopeSum() || !ok && hasNoRow {
					found[v.Position()], skip = v, size
				}
			}
		}
		b = b[skip:]
	}
	return found
}

func replaceDamaged(fsys vfs.FS, dir string, name keptName, messages map[int64]message.View) error {
	path, aside := filepath.Join(dir, name.String()), filepath.Join(dir, damagedDir)
	moveAside := func() error {
		errs := fsys.MkdirAll(aside)
		for _, base := range []string{name.String(), name.index()} { // the next start rebuilds the index
			if err := fsys.Rename(filepath.Join(dir, base), filepath.Join(aside, base)); !errors.Is(err, fs.ErrNotExist) {
				errs = errors.Join(errs, err)
			}
		}
		return errors.Join(errs, fsys.SyncDir(aside))
	}
	positions := slices.Sorted(maps.Keys(messages))
	if len(positions) == 0 {
		return moveAside()
	}
	last := messages[positions[len(positions)-1]]
	info := retained.Info{Segment: name.segment, Began: last.StoreTime(), Ended: last.StoreTime(), From: positions[0],
		To: last.Position() + int64(len(last)), Short: name.revision == 0}
	if f, err := retained.Open(fsys, path); err == nil {
		info, _ = f.Info, f.Close()
		info.Lite = f.Lite && len(messages) == f.Len() // nothing can stand in for a lost message of a lite topic
	}
	w, err := retained.Create(fsys, path, info)
	if err != nil {
		return err
	}
	for _, pos := range positions {
		err = cmp.Or(err, w.Add(pos, messages[pos]))
	}
	if err = cmp.Or(err, w.Write()); err == nil {
		err = moveAside()
	}
	if err != nil {
		return errors.Join(err, w.Abandon())
	}
	return w.Finish()
}
