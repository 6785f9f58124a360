// Package reconcile accounts for every message that a topic stored in a period, from the point of view of one consumer
// group. Each message falls into exactly one [Row]. docs/codes.md lists the rows.
//
// The messages to account for are ranges of queue offsets, which come from the log's index rather than from the trail.
// A message that the trail lacks is therefore counted as unknown instead of being overlooked. Only for messages that
// retention has deleted do the ranges come from the trail.
//
// The period is processed in slices of bounded size. Deliveries and settlements are ranges too, so adjacent messages
// with the same records share an outcome, which package fate decides once for all of them. The trail's totals prove
// that those messages exist, and for routine messages they also replace the individual records. Only the exceptions are
// read one by one: messages that a filter was applied to, those around a gap, and those with retries, dead letters and
// resent or replayed copies. Such copies are attached to their original message, and judged in the same way. If only
// counts are wanted, the store counts the retries, filtered messages and pops of each regular slice instead; see count.go.
//
// As in package verdict, the group's newest copy decides, and an outcome whose
// evidence overlaps a gap is unknown. In addition, this package counts how often a message was consumed, which needs
// more evidence than the fact that it was.
//
// A [Walk] reports the same records and fates for offsets that its caller has chosen. Reviews use it. [Timings] reports
// when each message was first consumed, for alert rules with a deadline.
//
// The package does no direct I/O and reads no clock. Its goroutines end before the call that started them returns.
package reconcile
