// Package findings turns signals into a ranked list of problems, each with its cause, start time, evidence and next
// step. The console, the API and the CLI all show this list.
//
// An [Analyzer] receives the frames of every node once per five-second bucket. For each subject (a group, consumer,
// queue or topic) it keeps up to three minutes of buckets and a baseline of up to half an hour. The baseline lags by
// 45 seconds, and a group's baseline is not updated while the group has a finding. Rules compare the last 30 to 45
// seconds with the baseline and with the subject's peers. group.evaluate lists the rules for consumer groups, and
// topic.evaluate those for producers.
//
// The hold time of a message is the time from its delivery to its acknowledgment. Remoting consumers commit offsets
// instead of acknowledging each message, so for them only a lower and an upper bound are known.
//
// Three principles reduce false findings:
//
//   - A rule compares the lower bound of the current hold time with the upper bound of the reference.
//   - A consumer is slow only if its load cannot explain its hold time; see consumer.waitFromLoad.
//   - If one of a subject's broker groups was not observed in a bucket, that subject's recent history is erased. No
//     finding starts or ends until the history is long enough again, and existing ones are marked stale.
//
// If the signals fit more than one cause, the finding names all of them instead of choosing one.
//
// The package reads no clock and does no I/O. An Analyzer belongs to one goroutine, and a [Report] is immutable.
package findings
