package source

import (
	"os"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// ownReport returns this node's report about itself.
func (a *Source) ownReport() engine.Node {
	in := a.View.InspectNode()
	f := engine.Node{Name: a.Groups.Name, ID: a.Groups.Self, At: time.Now(), DiskTotal: in.DiskTotal, DiskFree: in.DiskFree,
		Stopped: in.Stopped, Unfit: in.Unfit, StoreFailure: in.StoreFailure, ClockJump: in.ClockJump,
		MissingMessages: in.MissingMessages, DeletedEarly: in.DeletedEarly,
		Files: openFiles(), Backups: a.Backups(), Site: in.Site, Certificates: a.Certificates()}
	f.Leads = []string{}
	for _, g := range in.Groups {
		if g.Leads {
			f.Leads = append(f.Leads, g.Name)
		}
	}
	f.Sends.All, f.Sends.Failed, f.Sends.Slow = a.Latency.Sends(rules.IsServerError)
	front := a.Ports()
	f.Closed = front.Refused + front.OverBudget + front.Stalled
	for _, l := range front.Limits() {
		f.Limits = append(f.Limits, engine.Limit{Name: l.Name, Used: l.Used, Max: l.Max})
	}
	groups := a.View.ActiveGroupLags()
	f.Active = activeGroups(groups, f.At)
	var unused map[string]findings.UnusedGroup
	if report := a.Diagnosis.Report.Load(); report != nil {
		unused = report.Unused
	}
	engine.Abridge(groups, unused)
	reported, limit := engine.Report(groups, f.At)
	f.Groups, f.Limits = reported, append(f.Limits, limit)
	f.Out = a.retries.Recent(retriesByGroup(a.View.InspectOut()), f.At)
	if a.Trail != nil {
		status := a.Trail.Health()
		f.Trail = &status
	}
	return f
}

// openFiles returns the number of open file descriptors and their limit. Both are 0 except on Linux.
func openFiles() (l engine.Limit) {
	l.Name = "files"
	if d, err := os.ReadDir("/proc/self/fd"); err == nil {
		l.Used, l.Max = int64(len(d)), int64(platform.DescriptorLimit())
	}
	return l
}

// retriesByGroup sums the deliveries of each non-system consumer group, and returns the groups that had retries.
func retriesByGroup(all []inspect.Out) (out []engine.Out) {
	sums := map[string]*engine.Out{}
	for _, o := range all {
		if o.Group == "" || service.IsSystemGroup(o.Group) {
			continue
		}
		s := sums[o.Group]
		if s == nil {
			s = &engine.Out{Group: o.Group}
			sums[o.Group] = s
		}
		s.All += o.Messages
		if strings.HasPrefix(o.Topic, service.RetryPrefix) {
			s.Retries += o.Messages
		}
	}
	for _, s := range sums {
		if s.Retries > 0 {
			out = append(out, *s)
		}
	}
	return out
}

// maxActiveGroups limits the groups that a node reports as active.
const maxActiveGroups = 100_000

// activeGroups returns the IdleSince time of each non-system group that was active within inspect.ActiveFor and has no
// backlog on this node, for at most maxActiveGroups groups.
func activeGroups(all []inspect.GroupLag, now time.Time) map[string]int64 {
	since := map[string]int64{}
	for i := range all {
		g := &all[i]
		if !g.System && g.LagMessages == 0 && now.Sub(time.UnixMilli(g.IdleSince)) < inspect.ActiveFor &&
			len(since) < maxActiveGroups {
			since[g.Name] = g.IdleSince
		}
	}
	return since
}
