package groups

import "github.com/contrailmq/contrail/broker/observe/inspect"

// blockedMicros is how long an ordered queue may go without progress. It matches the alert's threshold.
const blockedMicros = 60 * second

// blocked reports whether the first message of an ordered queue has held up later messages for at least blockedMicros.
func blocked(q *inspect.GroupQueue, now int64) bool {
	return q.Head != nil && q.Blocked != inspect.Paused && q.Head.Behind > 0 && now-q.Head.Since*1000 >= blockedMicros
}
