// Package changes answers "what changed when it began?": it makes one stream of changes of the trail's events, finds
// since when a series is not what it was, and what stands next to that moment.
//
// Words: an event is one row of the trail. A change is what a person would tell of one or more of them: "10 consumers
// joined", "billing-3 restarts every 20 s, 41 times". The onset of a series is the moment since which its level is
// another one. Beside it is what changed shortly before, or at the same time.
//
// Invariants: beside is not because. An onset is only told when it is clear: a slow drift, too little data and a series
// that is as ever have none, and say so. Alarms follow from what is wrong, so they are never beside it.
//
// Pure: events and numbers in, an answer out; no clock, no input or output, no goroutines.
//
// Files: change.go (what a change is), fold.go (of events), resets.go, refusals.go, onset.go (levels),
// backlog.go, beside.go, words.go (text from the catalog).
package changes
