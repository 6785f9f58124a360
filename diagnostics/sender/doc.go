// Package sender decides which consumer group has sent a message in response to an earlier one. The funnel, the map and the
// waterfall all use [Identify], and docs/flows.md has its rules as a table.
//
// The broker sees only deliveries and sends, so the result is always inferred. A replay is offered to the named group, which makes a
// wrong name harmful. A group is therefore named only if no other explanation fits as well.
//
// All functions are pure.
package sender
