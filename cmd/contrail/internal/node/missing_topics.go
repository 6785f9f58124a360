package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/contrailmq/contrail/broker/observe/missing"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

const (
	missingInterval = 5 * time.Second
	// maxMissingFindings keeps missing topics from crowding other warnings out of a list of findings.
	maxMissingFindings = 20
	maxMissingLogLines = 10 // in one interval; further topics are logged later
	maxInvalidName     = 40 // characters that a finding shows of a name that no topic can have
)

// missingTopics holds a node's record of the topics that clients request in vain.
type missingTopics struct {
	tracker  missing.Tracker
	findings atomic.Pointer[[]findings.Finding] // of all nodes
	hints    timeBudget

	// These belong to the goroutine of startWatchingLookups.
	logged  map[string]bool
	wasFull bool
}

// topicMissing implements missing.Hook.
func (n *node) topicMissing(name string, by missing.Client, visible func(string) bool) (hint string) {
	if !n.missing.tracker.Record(time.Now(), name, by) {
		return ""
	}
	n.missing.hints.spend(func() {
		if similar := nearestTopic(name, n.topicNames(), visible); similar != "" {
			hint = " (did you mean " + similar + "?)"
		}
	})
	return hint
}

// ownMissingTopics returns the lookups that have failed on this node.
func (n *node) ownMissingTopics() missing.Report {
	return n.missing.tracker.Report(time.Now(), n.hasTopic)
}

// startWatchingLookups logs the missing topics, and keeps their findings up to date.
func (n *node) startWatchingLookups(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		defer n.recoverDiagnosis()
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(missingInterval):
			}
			n.logMissingTopics()
			if n.conf.Is(config.RoleConsole) && n.groups.Started.Load() {
				n.missing.findings.Store(new(n.findMissingTopics()))
			}
		}
	})
	n.stops.Add(func(context.Context) error { cancel(); running.Wait(); return nil })
}

// logMissingTopics logs each overdue topic once for as long as this node remembers it.
func (n *node) logMissingTopics() {
	own, logged, lines := n.ownMissingTopics(), map[string]bool{}, 0
	names := sync.OnceValue(n.topicNames)
	for _, t := range missing.Merge(own.At, own) {
		logged[t.Name] = n.missing.logged[t.Name]
		if logged[t.Name] || !t.Overdue(own.At) || lines == maxMissingLogLines {
			continue
		}
		l := lookupsOf(&t, names(), nil)
		args := []any{"topic", t.Name, "requests", t.Count, "clients", strings.Join(l.Clients, ", ")}
		if l.Similar != "" {
			args = append(args, "similarTopic", l.Similar)
		}
		n.log.Warn("clients request a topic that does not exist", args...)
		logged[t.Name] = true
		lines++
	}
	if own.Full && !n.missing.wasFull {
		n.log.Warn("the list of missing topics is full; further names are not recorded", "limit", missing.MaxTopics)
	}
	n.missing.logged, n.missing.wasFull = logged, own.Full
}

// allMissingTopics asks all nodes for their failed lookups. It also returns the nodes that did not respond, and whether any node's list
// is full.
func (n *node) allMissingTopics() (topics []missing.Topic, silent []string, full bool) {
	others, request := n.groups.Others(), []rpc.Field{{Name: "missingTopics", Value: "true"}}
	reports := make([]missing.Report, len(others), len(others)+1)
	var requests sync.WaitGroup
	for i, p := range others {
		requests.Go(func() {
			reports[i], _ = missingTopicsCall.Once(p.Brokers[n.groups.Meta().Name], reachTimeout, request) // see silent
		})
	}
	own := n.ownMissingTopics()
	requests.Wait()
	for i, p := range others {
		if reports[i].Topics == nil { // an earlier release responds with another kind of report
			silent = append(silent, n.conf.Replication.NodeName(p.ID))
		}
	}
	reports = append(reports, own)
	topics = slices.DeleteFunc(missing.Merge(own.At, reports...), func(t missing.Topic) bool { return n.hasTopic(t.Name) })
	return topics, silent, slices.ContainsFunc(reports, func(r missing.Report) bool { return r.Full })
}

// findMissingTopics returns the findings about the overdue topics.
func (n *node) findMissingTopics() (found []findings.Finding) {
	topics, silent, full := n.allMissingTopics()
	now, names := time.Now(), sync.OnceValue(n.topicNames)
	topics = slices.DeleteFunc(topics, func(t missing.Topic) bool { return !t.Overdue(now) })
	listed := min(len(topics), maxMissingFindings)
	for _, t := range topics[:listed] {
		found = append(found, lookupsOf(&t, names(), silent).Finding())
	}
	if rest := topics[listed:]; len(rest) > 0 {
		limit := 0
		if full {
			limit = missing.MaxTopics
		}
		oldest := slices.MinFunc(rest, func(a, b missing.Topic) int { return a.First.Compare(b.First) })
		found = append(found, findings.UnlistedLookups(len(rest), limit, oldest.First.UnixMicro()))
	}
	return found
}

// missingTopicFindings returns the latest findings, without those whose topics have been created since.
func (n *node) missingTopicFindings() []findings.Finding {
	found := n.missing.findings.Load()
	if found == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(*found), func(f findings.Finding) bool { return slices.ContainsFunc(f.Topics, n.hasTopic) })
}

// explainMissingTopic implements server.Options.MissingTopic.
func (n *node) explainMissingTopic(name string) (f *findings.Finding, complete bool) {
	topics, silent, full := n.allMissingTopics()
	if i := slices.IndexFunc(topics, func(t missing.Topic) bool { return t.Name == name }); i >= 0 {
		f = new(lookupsOf(&topics[i], n.topicNames(), silent).Finding())
	}
	return f, len(silent) == 0 && !full
}

func lookupsOf(t *missing.Topic, existing, silent []string) *findings.Lookups {
	l := &findings.Lookups{Topic: t.Name, Count: t.Count, FirstMicros: t.First.UnixMicro(), LastMicros: t.Last.UnixMicro(),
		MoreClients: t.MoreClients, SilentNodes: silent, Similar: nearestTopic(t.Name, existing, func(string) bool { return true })}
	if service.CheckTopicName(t.Name) != nil {
		// Anyone can look up any text. Unquoted, it would read as a part of the finding.
		l.Topic, l.Invalid = fmt.Sprintf("%.*q", maxInvalidName, t.Name), true
	}
	for _, k := range t.Lookups {
		l.Clients = append(l.Clients, fmt.Sprintf("%s (%s)", k.Host, strings.TrimSpace(k.Language+" "+k.Protocol)))
	}
	return l
}
