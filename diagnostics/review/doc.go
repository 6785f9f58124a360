// Package review analyzes a past time range from the trail: what went wrong, when it started and ended, and which
// messages were late, retried, duplicated or dead-lettered.
//
// [Run] takes the findings from the episodes that live diagnosis has recorded, and screens the trail's five-second
// totals for the offsets that may have been late or redelivered. [Review.Affected] passes only those to a
// [reconcile.Walk], which reports their records and fates, and counts long runs of late messages by their offsets.
//
// A count is a lower bound unless the review is complete. Every gap in the trail, limit and unchecked subject is listed
// as a [Note].
//
// screen.go finds suspect offsets in the trail's totals, and a reconcile.Walk reports their fates.
package review
