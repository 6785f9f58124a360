package server

import (
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// growingBroker has one group, whose backlog grows each time it is read.
type growingBroker struct {
	sources.Broker
	lag atomic.Int64
}

func (b *growingBroker) InspectGroup(string) (inspect.Group, bool) {
	return inspect.Group{Name: "billing", LagMessages: b.lag.Add(19)}, true
}

func (b *growingBroker) InspectGroups() []inspect.Group {
	g, _ := b.InspectGroup("")
	return []inspect.Group{g, {Name: "TOOLS_CONSUMER", System: true, LagMessages: 1000}}
}

func TestSnapshotMatchesFindings(t *testing.T) {
	report := &findings.Report{Active: []findings.Finding{{Groups: []string{"billing"}, Backlog: 7,
		Values: map[string]string{"backlog": "7"}}}}
	k := newConsole(t, func(o *sources.Options) {
		o.Broker, o.Findings = &growingBroker{Broker: o.Broker}, func() *findings.Report { return report }
	})
	for _, query := range []string{"snapshot=1", "snapshot=1&group=billing"} {
		got := decode[api.Findings](t, k.get(t, "/api/v1/findings?"+query))
		if len(got.Active) != 1 || got.Snapshot == nil || len(got.Snapshot.Groups) != 1 {
			t.Fatalf("%s: %+v", query, got)
		}
		f, lag := got.Active[0], got.Snapshot.Lag
		if got.Snapshot.Groups[0].LagMessages != lag || f.Backlog != lag ||
			f.Values["backlog"] != strconv.FormatInt(lag, 10) {
			t.Errorf("%s: the finding is %+v, and the snapshot %+v", query, f, got.Snapshot)
		}
	}
}
