package pending

import (
	"net/url"
	"strconv"

	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
)

// brokerClient runs the commands for scheduled messages and transactions that use the broker port.
type brokerClient struct{ cli.BrokerClient }

// limitQuery returns --limit for the console, which lists at least one row.
func (w *brokerClient) limitQuery() url.Values {
	return url.Values{"limit": {strconv.Itoa(max(w.Limit, 1))}}
}

// teamTotal returns the heading of a team user's list, which has no totals of the cluster.
func teamTotal(count string, incomplete bool) string {
	if incomplete {
		return "at least " + count + " in your topics; the cluster has too many to search them all"
	}
	return count + " in your topics"
}
