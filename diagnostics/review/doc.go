// Package review analyzes a past time range from the trail: what went wrong, when it started and ended, and which
// messages were late, retried, duplicated or dead-lettered.
//
// [Run] takes the findings from the episodes that live diagnosis has recorded, and replays the trail's five-second
// totals into a ledger of offset ranges for each consumer group and queue. [Review.Affected] then reads only the
// settlements and messages that the ledgers single out, and counts long runs of late messages by their offsets.
//
// A count is a lower bound unless the review is complete. Every gap in the trail, limit and unchecked subject is listed
// as a [Note].
package review
