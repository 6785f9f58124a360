package backup

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/storage/objects"
)

// recheckedDir holds markers named TIME_SHA256, where the digest is that of the last object that a
// backup verified.
const recheckedDir = "rechecked"

// recheck verifies objects of the previous backup, which this one is about to reuse, and marks the corrupt
// ones for replacement. It stops after Options.Recheck bytes, and the next backup continues from there.
func (r *run) recheck(ctx context.Context) error {
	if r.base == nil || r.Recheck <= 0 {
		return nil
	}
	notes, err := r.Store.List(ctx, recheckedDir)
	if err != nil {
		return err
	}
	all := r.base.objects()
	// Sort by digest. In name order, a busy group's new segments could keep the others from ever
	// being checked.
	slices.SortFunc(all, func(a, b Object) int { return cmp.Compare(a.SHA256, b.SHA256) })
	if len(notes) > 0 {
		newest := slices.MaxFunc(notes, func(a, b objects.Object) int { return cmp.Compare(a.Name, b.Name) })
		_, last, _ := strings.Cut(newest.Name, "_")
		next := max(0, slices.IndexFunc(all, func(o Object) bool { return o.SHA256 > last }))
		all = slices.Concat(all[next:], all[:next])
	}
	var checked VerifyResult
	for ; checked.Objects < len(all) && checked.Bytes < r.Recheck; checked.Objects++ {
		o := all[checked.Objects]
		if _, err := checked.verify(ctx, r.Store, o); err != nil {
			return err
		}
		checked.Bytes += o.Bytes
	}
	for _, bad := range checked.Bad {
		r.Logf("%s is damaged in %s: %v", bad.Object, r.Store, bad.Err)
	}
	if checked.Objects == len(all) {
		r.Logf("verified all %d objects of the previous backup", len(all))
		return nil
	}
	r.Logf("verified %d of %d objects of the previous backup (%d of %d MiB); the next backup continues with the rest",
		checked.Objects, len(all), checked.Bytes>>20, r.base.Bytes()>>20)
	return r.noteRechecked(ctx, notes, all[checked.Objects-1])
}

func (r *run) noteRechecked(ctx context.Context, earlier []objects.Object, last Object) error {
	err := putMarker(ctx, r.Store, recheckedDir, fmt.Sprint(time.Now().UnixNano(), "_", last.SHA256), []byte(last.Name))
	for _, n := range earlier {
		if err != nil || r.Store.Delete(ctx, path.Join(recheckedDir, n.Name)) != nil {
			break // a bucket may forbid deletions, and old markers are harmless
		}
	}
	return err
}
