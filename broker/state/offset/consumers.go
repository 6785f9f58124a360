package offset

import (
	"strings"

	"github.com/contrailmq/contrail/broker/state/entry"
)

// ByConsumer reports whether a known consumer made the commit. Otherwise an operator or the broker has set the offset, or a
// client that never identified itself, such as a tool that imports offsets.
func (c *Commit) ByConsumer() bool {
	client := strings.TrimPrefix(c.Client, entry.InitializedBy(""))
	addedQueue, cloned := client == "add-queues", entry.HideCloneSource(client) != client
	return client != "" && !addedQueue && !cloned && !IsReset(client)
}
