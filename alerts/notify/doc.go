// Package notify sends alert notifications to Alertmanager (API v2), webhooks, DingTalk, Feishu,
// WeCom, Slack and e-mail.
//
// [New] returns an [engine.Receiver]. Send does not repeat a request; the engine retries and tracks what
// each receiver has accepted. A notification says in at most six lines who is affected, the harm so far,
// the cause, one next step, and a link to the console. If a finding raised the alert, all of that
// comes from the finding, and otherwise from the rule. A resolution says what is left to do. A
// webhook also gets the other live findings about the subject; see [Diagnosis].
//
// A webhook receives a POST with a JSON [Payload]. If a secret is configured, the request is signed:
//
//	X-Contrail-Timestamp: 1700000000
//	X-Contrail-Signature: v1=hex(HMAC-SHA256(secret, timestamp + "." + body))
//
// Any 2xx status counts as accepted. An alert may be delivered twice, so receivers that open
// tickets should deduplicate by ID and state.
//
// Chat services and e-mail receive one plain-text message per Send, so that a retry never repeats a
// part that has arrived. The message is shortened to the service's size limit and says what it left
// out. Text from users and clients is rewritten so that it cannot become a mention, a link or markup.
// The only links that are kept are the runbook and those in the first step of a user's rule.
//
// Redirects are not followed, and only the start of a response is read.
// Secrets never appear in logs or errors.
package notify
