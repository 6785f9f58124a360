// Package groups answers what is asked of a consumer group that is in trouble: which member is slow, what would help,
// who owned which queue when, and whether the group is set up as it should be.
//
// Words: a Look is all that is known: the broker's state, the trail, and what members said of themselves. A Sentence is
// an answer with its code (for translation), its values and an English text. A member has a message in hand from taking
// to acknowledging it; consumers that pull acknowledge by committing an offset now and then, so that time is known
// within bounds only.
//
// Invariants: pure; the caller gives the time. No evidence, no verdict: what cannot be known says why.
// Goroutines: none.
//
// Files: look.go (input), hands.go and bounds.go (how long members have messages), members.go and odd.go (who is slow),
// owners.go and backlog.go (history), flow.go, interruptions.go and help.go (what would help), topics.go (from which
// nothing comes), check*.go (the group check), say.go and texts.go (sentences).
package groups
