// Package followup answers one question for flows, replays, alert rules and the page of a key: has this value reached its next step?
//
// An [Expectation] says which values of a message are expected, and which values a later message carries. A change of prefix is undone
// there, so the rest compares plain values. A [Join] finds the values that have not arrived. [Wait.StateOf] then decides whether such
// a value is overdue, or may still arrive, or may have arrived unseen.
//
// The callers differ only in the fields of those types. A funnel follows a sample in memory instead of running a Join, because it also
// measures delays. The package reads no clock.
package followup
