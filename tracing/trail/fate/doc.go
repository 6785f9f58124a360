// Package fate decides what became of one stored copy of a message in one consumer group. Verdicts, reconciliations,
// replays, reviews, alert rules and spans all use it. docs/verdicts.md describes the evidence that each kind of client leaves.
//
// The broker never sees a handler. A delivery shows only that a client may have run its handler, because clients
// prefetch messages and drop them when they lose a queue. An offset commit shows only that the committing client is
// done with the messages that it received itself. The package therefore calls a copy consumed only if a client received
// it and that same client acknowledged it, and calls it skipped, filtered or expired only if no client received it.
//
// [Passage] and [KindOf] interpret a single record, and [Of] combines the records of a copy. A [Fate] names the
// evidence that it depends on, and the caller must not report it if that evidence has a gap.
//
// The package is pure: it does no I/O and reads no clock.
package fate
