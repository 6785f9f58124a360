// Package flows finds how business keys travel from one topic to the next, and which keys have stopped on the way.
//
// A step is a topic, or a topic and a tag. A [Link] connects a step to one that follows it. Links are inferred from a sample of keys that
// is the same in every topic, and from trace IDs where the keys differ:
//
//  1. A step is a candidate to precede another if they share keys, and it has them first. Keys with different prefixes are kept
//     apart, so that a customer's ID does not link two of that customer's orders.
//  2. Deliveries show which consumer group held the earlier message when the later one was sent. Client IDs and names show which
//     group belongs to the later message's producer.
//  3. Of several candidates, the one with the best evidence wins. Without evidence the earliest wins, because an arrow that skips a
//     step is still true, and one between two parallel steps is not.
//
// Business IDs are followed by their keyed hashes. A census of a second sample finds the identities: sets of fields, and of keys, that
// identify the same cases in several topics (identity.go). Each identity then acts as one more family of keys. If keys suffice, there
// are no identities, and the second sample is discarded.
//
// [Read] takes the sample, and a [Survey] then yields funnels. [Survey.Stopped] checks every key of one link. A [History] says
// whether those keys are late (pace.go), filtered or lost, and so whether a replay is safe. A [Watcher] reports the links that used to be
// reliable. The package reads no clock.
//
// thresholds.go has the numbers by which flows are judged, and prefixes.go finds keys that change their prefix. Package followup decides
// whether a key has arrived or is overdue. See ADR 40.
package flows
