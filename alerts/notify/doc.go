// Package notify tells receivers of alarms: Alertmanagers by their API v2, and webhooks.
//
// Both are engine.Receivers: one try each time, made by one goroutine of the engine, which tries again and knows what a
// receiver has. What is sent says what is wrong, where, since when, the value against the threshold, what it usually
// means, what to do first, and where to look. A firing alert also carries the live findings that concern it; see
// [Diagnosis].
//
// A webhook gets POST with JSON, a Payload, signed when there is a secret:
//
//	X-Contrail-Timestamp: 1700000000
//	X-Contrail-Signature: v1=hex(HMAC-SHA256(secret, timestamp + "." + body))
//
// Any status from 200 to 299 means that it has them. An alarm may come twice with the same id and state; receivers that
// open tickets go by these.
//
// Invariants: addresses come from the configuration alone, never from the page, the API or an answer: redirects are not
// followed. An answer is read to a limit. Secrets are in no log and no error.
//
// Goroutines: none.
package notify
