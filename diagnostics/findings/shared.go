package findings

import (
	"cmp"
	"slices"
	"time"
)

// sameTime is how far apart the starts of two problems may be to count as simultaneous. A start is known only to the
// bucket, and remoting consumers may report a bucket late.
const sameTime = 3 * stepMicros

// correlate returns a SharedDependency finding for each set of groups that slowed down, hung or began to fail at the
// same time. The findings must already have their final start times.
func correlate(found []*Finding) (shared []*Finding) {
	var whole []*Finding // findings that affect all consumers of a group
	for _, f := range found {
		alone := f.Values["online"] == "1" && f.Code == ConsumerHung
		if (alone || slices.Contains([]string{GroupSlow, BusiestSlow, GroupHung, RetryStorm}, f.Code)) && !f.unproven {
			whole = append(whole, f)
		}
	}
	slices.SortStableFunc(whole, func(a, b *Finding) int { return cmp.Compare(a.SinceMicros, b.SinceMicros) })
	for len(whole) > 0 {
		n := 1
		for n < len(whole) && whole[n].SinceMicros-whole[0].SinceMicros <= sameTime {
			n++
		}
		if f := spanning(whole[:n]); f != nil {
			shared = append(shared, f)
		}
		whole = whole[n:]
	}
	return shared
}

// spanning combines simultaneous findings into one. It returns nil unless they concern at least two groups.
func spanning(all []*Finding) *Finding {
	first, last := all[0], all[len(all)-1]
	f := newFinding(SharedDependency, Major, first.SinceMicros)
	common := slices.Clone(first.Topics)
	for _, one := range all {
		if slices.Contains(f.Groups, one.Groups[0]) {
			continue
		}
		f.Groups = append(f.Groups, one.Groups[0])
		f.Backlog += one.Backlog
		if one.Severity == Critical {
			f.Severity = Critical
		}
		common = slices.DeleteFunc(common, func(topic string) bool { return !slices.Contains(one.Topics, topic) })
	}
	if len(f.Groups) < 2 {
		return nil
	}
	slices.Sort(f.Groups)
	f.set("groups", list(f.Groups), "count", len(f.Groups))
	f.Groups = f.Groups[:min(len(f.Groups), maxNamed)]
	f.addEvidence("same-start", "/map", "within",
		time.Duration(last.SinceMicros-first.SinceMicros+stepMicros)*time.Microsecond)
	if len(common) > 0 {
		f.Topics = common
		f.addEvidence("common-topic", topicPage(common[0]), "topic", common[0])
	}
	return f.setNext("check-shared", "/map")
}
