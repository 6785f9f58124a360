package metrics

import (
	"strings"

	"github.com/contrailmq/contrail/broker/base/memory"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Source provides the broker state that a scrape reads.
type Source interface {
	InspectNode() inspect.Node
	// EachTopic calls the function with the counters of each topic in each broker group, so a topic
	// may appear several times. The function must not retain its argument.
	EachTopic(func(*inspect.TopicCount))
	InspectGroupLags() []inspect.GroupLag
	InspectClients() []inspect.Client
	InspectOut() []inspect.Out
}

// Front holds the statistics of the client-facing port: resource usage, limits and rejections.
type Front struct {
	Connections, ConnectionsMax int64
	HeldPulls, HeldPullsMax     int64

	MemoryBytes, BrokerBytes, EngineBytes int64 // the node's memory budget and its parts
	Memory                                []*memory.Account

	Accepted, Refused, Malformed, TimedOut, OverBudget, Stalled int64 // connections, by outcome
	Frames, BytesIn, BytesOut, Writes                           int64

	Unknown, Forbidden int64 // requests that access control rejected as unauthenticated or unauthorized

	Budgets []registry.Usage
}

// Limit is the usage of a limited resource.
type Limit struct {
	Name      string
	Used, Max int64
}

// Limits returns the port's limits, the limits on memory and the registry's budgets, with their usage.
func (f Front) Limits() []Limit {
	all := []Limit{
		{"connections", f.Connections, f.ConnectionsMax}, {"held_pulls", f.HeldPulls, f.HeldPullsMax},
	}
	for _, a := range f.Memory {
		all = append(all, Limit{a.Name, a.Used(), a.Limit()})
	}
	for _, u := range f.Budgets {
		all = append(all, Limit{strings.TrimSuffix("budget:"+u.Kind+":"+u.Team, ":"), u.Bytes, u.Limit})
	}
	return all
}

// Trail is the state of the trail. It has its own type because broker packages do not import the trail's.
type Trail struct {
	StoreUp, Stopped             bool
	ShippedToMicros, LagMicros   int64
	LagEntries                   uint64
	RowsShipped, RowsNotRecorded uint64
	ReplicasDown                 int
}

// Waiting describes scheduled messages and transactions. Its totals count from the creation of each
// broker group.
type Waiting struct {
	Scheduled    inspect.ScheduledList
	Transactions inspect.TransactionList
	NextDue      int64                 // earliest delivery time in the groups that this node leads, Unix ms; 0 if none
	OldestHalf   int64                 // store time of the oldest open half message, Unix ms; 0 if none
	Soon         *inspect.Soon         // scheduled messages by delivery time; nil if unknown
	Over         inspect.ExpiredLeases // expired leases in the groups that this node leads
	Histograms   inspect.Histograms
}
