package pending

import (
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
)

// client runs the commands for scheduled messages and transactions.
type client struct{ cli.ClusterClient }

// teamTotal returns the heading of a team user's list, which has no totals of the cluster.
func teamTotal(count string, incomplete bool) string {
	if incomplete {
		return "at least " + count + " in your topics; the cluster has too many to search them all"
	}
	return count + " in your topics"
}
