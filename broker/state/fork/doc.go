// Package fork keeps offsets from an abandoned log from skipping the messages that have reused them.
//
// A forced promotion or a restore continues the log from an earlier [Point]. Consumers may still hold offsets from the
// part that was left out, and nothing in a request shows which log an offset came from. The rule is therefore:
//
// Each consumer starts once from a safe offset, and is trusted from then on.
//
// An offset is safe if it skips nothing whichever log it came from, or if the broker has just returned it to a query. A
// consumer that pulls from another offset is moved back. Two records in the log make this last through reconnects and
// changes of leader: the consumers that have started ([Known]), and the old offsets that a moved consumer may still
// commit (leftovers).
//
// A consumer is identified by its client ID, because one consumer's progress says nothing about another's offset. An
// application that stores its own offsets gets a new client ID at each start, and is identified by its group. The group is
// trusted once it has shown one of those offsets.
//
// A [Guard] applies the rule at a leader. The package does no I/O and reads no clock, and its types are safe for concurrent use.
//
// broker/service/forks.go applies the rule.
package fork
