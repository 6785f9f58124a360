package groups

import "github.com/contrailmq/contrail/broker/observe/inspect"

// blockedMicros is how long an ordered queue may stand still, as the alarm's threshold says.
const blockedMicros = 60 * second

// blocked says that the first message of an ordered queue keeps the others waiting.
func blocked(q *inspect.GroupQueue, now int64) bool {
	return q.Head != nil && q.Head.Behind > 0 && now-q.Head.Since*1000 >= blockedMicros
}
