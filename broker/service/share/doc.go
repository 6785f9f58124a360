// Package share divides one queue among the consumers of a group that pull it with different subscriptions (ADR 48).
//
// Members with the same subscriptions form a cohort. Each cohort reads the whole queue through one of its members, its reader, at
// its own position. A message is held by the first reader that takes it, and finished when that reader commits past it. The group's
// offset is the first unfinished message. Any other message is open.
//
// The package does no I/O and never reads the clock; callers pass the time in Unix ms. A Queue is not safe for concurrent use.
package share
