// Package findings turns signals into a ranked list of problems, each with its cause, start time, evidence and next
// step. The console, the API and the CLI all show this list.
//
// An [Analyzer] receives the frames of every node once per bucket. It keeps three minutes of buckets for each subject,
// and a baseline of up to half an hour that lags by 45 seconds and stops learning while a group is unwell. Rules
// compare the last 30 to 45 seconds with the baseline and with the subject's peers.
//
// Three principles reduce false findings:
//
//   - A rule uses the lower bound of a present hold time and the upper bound of the one it is compared with.
//   - A consumer is slow only if its load cannot explain its hold time; see consumer.queueing.
//   - A bucket in which one of a subject's broker groups was not observed erases that subject's recent history. No
//     finding starts or ends until the history is long enough again, and existing ones are marked stale.
//
// If the signals fit more than one cause, the finding names all of them instead of choosing one.
//
// The package reads no clock and does no I/O. An Analyzer belongs to one goroutine, and a [Report] is immutable.
package findings
