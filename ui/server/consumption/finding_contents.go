package consumption

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/compare"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/tracing/trail/fate"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// This file adds keys, tags and properties to findings. It reads the log for each request, so the reader's rights and the
// masking rules apply, and no content is stored with a finding.

// Limits on what one request reads.
const (
	maxSampledFindings = 5
	maxSampled         = 200     // messages on each side of a comparison
	maxSampledBytes    = 2 << 20 // on each side
)

// A sampler reads recent messages for the findings of one request.
type sampler struct {
	c               *call.Call
	findings, bytes int
}

// describe adds to a finding what the messages that it is about have in common. It must be called before Localize.
func (s *sampler) describe(f *findings.Finding) {
	f.Values, f.Evidence = maps.Clone(f.Values), slices.Clone(f.Evidence) // the report shares them
	switch {
	case f.Values["offset"] != "":
		s.linkMessage(f)
	case f.Stale || s.findings == maxSampledFindings:
	case f.IsFailures() && f.Cause.Code == "" && f.Values["stoppedFor"] == "": // nothing sets them apart if all fail
		s.findings++
		s.compareFailures(f)
	case f.Code == findings.IdentityReused:
		s.findings++
		s.nameIdentity(f)
	}
}

// linkMessage points a finding's next step, or its evidence, at the message that it is about, if the log still has that
// message. It also names the key that the message blocks.
func (s *sampler) linkMessage(f *findings.Finding) {
	queue, _ := strconv.ParseInt(f.Values["queue"], 10, 32)
	offset, _ := strconv.ParseInt(f.Values["offset"], 10, 64)
	i := slices.IndexFunc(f.Evidence, func(e findings.Statement) bool {
		return e.Code == findings.BlockingMessage || e.Code == findings.BlockingKey
	})
	if i < 0 && f.Next.Code != findings.OpenMessage {
		return
	}
	read, err := s.c.Broker.Read(f.Values["broker"], f.Values["topic"], int32(queue), offset, 1)
	if err != nil || len(read) != 1 || read[0].QueueOffset() != offset {
		return
	}
	page := "/messages/" + fromlog.OffsetID(read[0])
	if f.Next.Code == findings.OpenMessage {
		f.Next.Page = page
	}
	if i < 0 {
		return
	}
	f.Evidence[i].Page = page
	if key := message.ShardingKey(read[0].Properties()); len(key) > 0 && masked.CanRead(s.c.Ctx, f.Values["topic"]) {
		f.Values[findings.Content] = problem.Clip(string(key))
		f.Evidence = slices.Insert(f.Evidence, i+1, findings.Statement{Code: "blocked-key", Page: page})
	}
}

type sampled struct {
	message.View
	broker string
}

// recent returns the newest messages of some topics that were stored after a time and that the user may read.
func (s *sampler) recent(sinceMicros int64, names ...string) (all []sampled) {
	queues := map[string][]inspect.Queue{}
	count := 0
	for _, name := range names {
		t, _ := s.c.Broker.InspectTopic(name)
		queues[name] = slices.DeleteFunc(t.Queues, func(q inspect.Queue) bool { return q.LastStored*1000 < sinceMicros })
		count += len(queues[name])
	}
	for _, name := range names {
		for _, q := range queues[name] {
			if s.bytes >= maxSampledBytes || len(all) >= maxSampled {
				return all
			}
			n := max(1, maxSampled/count)
			read, _ := s.c.Broker.Read(q.Broker, name, q.ID, max(q.Min, q.Max-int64(n)), n) // an error only shrinks the sample
			for _, v := range read {
				m := fromlog.FromLog(v, inspect.Node{})
				s.bytes += len(v)
				if m.AppendedMicros >= sinceMicros && masked.CanRead(s.c.Ctx, m.UserTopic()) {
					all = append(all, sampled{v, q.Broker})
				}
			}
		}
	}
	return all
}

// compareFailures sets the cause of a finding to the tag, key or property that sets the failed messages apart, if one does.
func (s *sampler) compareFailures(f *findings.Finding) {
	group, _ := f.Subject()
	copies := []string{trail.DeadPrefix + group}
	if f.Kind != findings.DeadLettered {
		copies = append(copies, trail.RetryPrefix+group)
		for _, topic := range f.Topics {
			copies = append(copies, inspect.PopRetryPrefix(group)+topic)
		}
	}
	g, _ := s.c.Broker.InspectGroup(group)
	facts, properties := make([][]compare.Fact, 2), []map[int]map[string]string{{}, {}}
	seen := map[string]bool{}
	add := func(side int, v message.View) {
		m := fromlog.FromLog(v, inspect.Node{})
		if seen[m.ID] || side == 1 && !isWanted(&g, &m) {
			return
		}
		fact := compare.Fact{ID: m.ID, Attributes: []compare.Attribute{{Name: compare.Tag, Value: m.Tag}}}
		for _, key := range m.Keys {
			fact.Attributes = append(fact.Attributes, compare.Attribute{Name: compare.Key, Value: key})
		}
		seen[m.ID] = true
		properties[side][len(facts[side])] = message.PropertyMap(v.Properties())
		facts[side] = append(facts[side], fact)
	}
	failed := s.recent(f.SinceMicros, copies...)
	for _, v := range failed {
		add(0, v.View)
	}
	// The baseline is the neighbors of their originals. Newer messages could differ only because time has passed.
	for _, v := range failed {
		_, position, err := message.ParseOffsetID(string(message.Property(v.Properties(), message.PropOriginMsgID)))
		if err != nil || s.bytes >= 2*maxSampledBytes || len(facts[1]) >= maxSampled {
			continue
		}
		if o, ok := s.c.Store.At(s.c.Ctx, fromlog.UniqueKey(v.View), position); ok && masked.CanRead(s.c.Ctx, string(o.Topic())) {
			n := max(3, maxSampled/len(facts[0]))
			read, _ := s.c.Broker.Read(v.broker, string(o.Topic()), o.QueueID(), max(0, o.QueueOffset()-int64(n)), n)
			for _, neighbor := range read {
				s.bytes += len(neighbor)
				add(1, neighbor)
			}
		}
	}
	compare.AddProperties(facts, properties)
	for _, x := range compare.Rank(facts[0], facts[1]).Findings {
		if trait, content := traitOf(&x); trait != "" && 2*x.Chosen > x.ChosenOf {
			f.Cause = findings.Cause{Code: "failing-trait", Confidence: findings.Suspected}
			maps.Copy(f.Values, catalog.Values("trait", trait, findings.Content, problem.Clip(content), "traitOf", x.ChosenOf,
				"traitShare", float64(x.Chosen)/float64(x.ChosenOf), "traitOthers", float64(x.Others)/float64(x.OthersOf)))
			return
		}
	}
}

// isWanted reports whether a group's subscription is known to accept a message. Comparing with the other messages would
// only rediscover the filter.
func isWanted(g *inspect.Group, m *trail.Message) bool {
	return slices.ContainsFunc(g.Subscriptions, func(s inspect.Subscription) bool {
		accepted, known := fate.Accepts(s.Expression, m.Tag)
		return s.Topic == m.Topic && s.Type != "SQL92" && accepted && known
	})
}

// traitOf returns the catalog code and the content that describe a result of the comparison, or "" if there is none.
func traitOf(x *compare.Finding) (code, content string) {
	switch name, property := strings.CutPrefix(x.Attribute, compare.PropertyPrefix); {
	case property && x.Value == "":
		return "trait-no-property", name
	case property:
		return "trait-property", name + "=" + x.Value
	case x.Value == "":
		return "", ""
	}
	return "trait-" + x.Attribute, x.Value
}

// nameIdentity adds the identity that most of a topic's recent messages share.
func (s *sampler) nameIdentity(f *findings.Finding) {
	t, _ := s.c.Broker.InspectTopic(f.Values["topic"])
	property := cmp.Or(t.Attributes["contrail.dedup.by"], message.PropUniqKey)
	counts, commonest := map[string]int{}, ""
	for _, v := range s.recent(f.SinceMicros, t.Name) {
		if identity := string(message.Property(v.Properties(), property)); identity != "" && identity != masking.Mask {
			counts[identity]++
			if counts[identity] > counts[commonest] {
				commonest = identity
			}
		}
	}
	if counts[commonest] > 1 {
		maps.Copy(f.Values, catalog.Values(findings.Content, problem.Clip(property+"="+commonest), "traitOf", counts[commonest]))
		f.Evidence = slices.Insert(f.Evidence, 0, findings.Statement{Code: "reused-identity"})
	}
}
