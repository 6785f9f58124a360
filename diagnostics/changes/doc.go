// Package changes answers the question "what changed when this started?". It condenses the trail's events into
// changes, finds the time at which a series shifted, and selects the changes near that time.
//
// An event is one row of the trail. A [Change] summarizes one or more events as a person would: "10 consumers joined",
// or "billing-3 restarts every 20 s, 41 times". An [Onset] is the time at which a series moved to a new level.
//
// A change near an onset is a correlation, and is never presented as the cause. An onset is reported only if it is
// clear. For a slow drift, too little data or a steady series, the result says why there is none.
//
// All functions are pure.
package changes
