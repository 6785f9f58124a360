package history

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/teams"
)

type topicsQuery struct {
	listQuery
	Sort        string    `query:"sort" oneOf:"name,team,description,rate,messages,total,bytes,queues,groups,last,perm,type" doc:"Sort by %s. Default: the best match first, then by name."`
	State       string    `query:"state" oneOf:"unread" doc:"Set to unread for the topics that have messages but no consumer group."`
	DeadLetters call.Flag `query:"deadLetters" doc:"Set to 1 for only the dead-letter topics that have messages."`
	GroupTopics string    `query:"groupTopics" oneOf:"0,1" doc:"Set to 0 to leave out the retry and dead-letter topics of consumer groups."`
}

var topicColumns = map[string]func(*inspect.Topic) sortKey{
	"messages": func(t *inspect.Topic) sortKey { return byNumber(t.Messages) },
	"total":    func(t *inspect.Topic) sortKey { return byNumber(t.MessagesIn) },
	"bytes":    func(t *inspect.Topic) sortKey { return byNumber(t.BytesIn) },
	"queues":   func(t *inspect.Topic) sortKey { return byNumber(t.WriteQueues) },
	"groups":   func(t *inspect.Topic) sortKey { return sortKey{text: strings.Join(t.Groups, " ")} },
	"last":     func(t *inspect.Topic) sortKey { return byNumber(t.LastStored) },
	"perm":     func(t *inspect.Topic) sortKey { return byNumber(t.Perm) },
	"type":     func(t *inspect.Topic) sortKey { return sortKey{text: t.Attributes["message.type"]} },
}

func Topics(c *call.Call, in *topicsQuery) (*api.Topics, error) {
	var out api.Topics
	var all []inspect.Topic
	if in.Name == "" {
		all = c.Broker.InspectTopics()
	} else if t, ok := c.Broker.InspectTopic(in.Name); ok {
		t.Queues, t.Lites = nil, nil
		all = append(all, t)
	}
	if *in == (topicsQuery{}) {
		for i := range all {
			out.Topics = append(out.Topics, describeTopic(c, &all[i]))
		}
		return &out, nil
	}
	if in.DeadLetters {
		all = teams.Only(all, func(t *inspect.Topic) bool { return t.Messages > 0 && strings.HasPrefix(t.Name, trail.DeadPrefix) })
	}
	if in.GroupTopics == "0" {
		all = teams.Only(all, func(t *inspect.Topic) bool { return !belongsToGroup(t) })
	}
	list := listing[inspect.Topic]{kind: api.KindTopic, meter: &c.TopicRates, columns: topicColumns,
		facts:   func(t *inspect.Topic) facts { return facts{t.Name, t.System, t.Messages, t.MessagesIn} },
		related: func(t *inspect.Topic) []string { return append(slices.Clip(t.Groups), t.Attributes["message.type"]) },
		states:  map[string]func(*inspect.Topic) bool{"unread": isUnread}}
	rows, page := list.page(c, all, &in.listQuery, in.State, in.Sort)
	for _, r := range rows {
		t := describeTopic(c, r.entry)
		t.PerSecond, t.Team = r.rate, call.Owner(c.Registry.Current(), api.KindTopic, t.Name)
		out.Topics = append(out.Topics, t)
	}
	out.Page = page
	return &out, nil
}

// isUnread reports whether a topic has messages but no consumer group. System, retry and dead-letter topics never do.
func isUnread(t *inspect.Topic) bool {
	return t.Messages > 0 && len(t.Groups) == 0 && !t.HiddenGroups && !t.System && !belongsToGroup(t)
}

// belongsToGroup reports whether t is the retry or dead-letter topic of a consumer group.
func belongsToGroup(t *inspect.Topic) bool {
	_, ok := message.OwnerOf(t.Name)
	return ok
}

type groupsQuery struct {
	listQuery
	Sort   string    `query:"sort" oneOf:"name,team,description,rate,state,members,lag,oldest,subscriptions,model,type,out,retries,health,failures,deadLetters" doc:"Sort by %s. Default: the best match first, then by name."`
	State  string    `query:"state" oneOf:"behind,needy,online,offline,differ,unused,problem,incident,unknown" doc:"Filter by state: %s. A needy group is offline with a backlog, or its subscriptions differ. An unused group is neither behind nor needy. The last three refer to its health."`
	Topic  string    `query:"topic" doc:"Filter by a topic that the group reads."`
	Brief  call.Flag `query:"brief" doc:"Set to 1 to get the number of consumers instead of their list, and no past pauses."`
	Status call.Flag `query:"status" doc:"Set to 1 to get each group's health, failures and dead letters. Sorting or filtering by them implies it."`
}

func (in *groupsQuery) needsStatus() bool {
	return bool(in.Status) || slices.Contains([]string{"health", "failures", "deadLetters"}, in.Sort) ||
		slices.Contains([]string{"problem", "incident", "unknown"}, in.State)
}

var groupColumns = map[string]func(*inspect.Group) sortKey{
	"state": func(g *inspect.Group) sortKey {
		switch {
		case g.Online:
			return byNumber(2)
		case g.LagMessages == 0:
			return byNumber(1)
		}
		return byNumber(0)
	},
	"members": func(g *inspect.Group) sortKey { return byNumber(consumerCount(g)) },
	"lag":     func(g *inspect.Group) sortKey { return byNumber(g.LagMessages) },
	"oldest": func(g *inspect.Group) sortKey {
		if g.OldestWaiting == 0 {
			return sortKey{number: math.Inf(1)}
		}
		return byNumber(g.OldestWaiting)
	},
	"subscriptions": func(g *inspect.Group) sortKey {
		if g.Consistent {
			return byNumber(1)
		}
		return byNumber(0)
	},
	"model":   func(g *inspect.Group) sortKey { return sortKey{text: g.Model} },
	"type":    func(g *inspect.Group) sortKey { return sortKey{text: g.ConsumeType} },
	"out":     func(g *inspect.Group) sortKey { return byNumber(g.MessagesOut) },
	"retries": func(g *inspect.Group) sortKey { return byNumber(g.RetryMaxTimes) },
}

// groupStates returns the filters of the state parameter. A small backlog is normal, so an online group is behind only if
// its oldest message has waited over a minute, or over 10 seconds with a backlog of 100 or more.
func groupStates(c *call.Call, nowMillis int64) map[string]func(*inspect.Group) bool {
	objects := c.Registry.Current()
	isUnused := func(g *inspect.Group) bool { return findings.Unused(g, objects) }
	return map[string]func(*inspect.Group) bool{
		"unused": isUnused,
		"behind": func(g *inspect.Group) bool {
			waited := time.Duration(nowMillis-g.OldestWaiting) * time.Millisecond
			return g.LagMessages > 0 && !isUnused(g) && (!g.Online || waited > time.Minute || g.LagMessages >= 100 && waited > 10*time.Second)
		},
		"needy": func(g *inspect.Group) bool {
			return !g.Online && g.LagMessages > g.PausedMessages && !isUnused(g) || !g.Consistent
		},
		"online":  func(g *inspect.Group) bool { return g.Online },
		"offline": func(g *inspect.Group) bool { return !g.Online },
		"differ":  func(g *inspect.Group) bool { return !g.Consistent },
	}
}

func Groups(c *call.Call, in *groupsQuery) (*api.Groups, error) {
	var out api.Groups
	all := candidateGroups(c, in)
	if *in == (groupsQuery{}) {
		for i := range all {
			out.Groups = append(out.Groups, describeGroup(c, &all[i]))
		}
		return &out, nil
	}
	list := listing[inspect.Group]{kind: api.KindGroup, meter: &c.GroupRates, columns: groupColumns,
		facts:   func(g *inspect.Group) facts { return facts{g.Name, g.System, g.LagMessages, g.MessagesOut} },
		related: func(g *inspect.Group) []string { return append(subscribedTopics(g), g.Model) },
		states:  groupStates(c, time.Now().UnixMilli())}
	var statuses *groupStatuses
	if in.needsStatus() {
		statuses = readGroupStatuses(c, time.Now())
		statuses.extend(&list)
	}
	rows, page := list.page(c, all, &in.listQuery, in.State, in.Sort)
	for _, r := range rows {
		g := describeGroup(c, r.entry)
		g.PerSecond = r.rate
		if in.Brief {
			g.Consumers, g.Members, g.PastPauses = consumerCount(r.entry), nil, nil
		}
		if statuses != nil {
			g.Status = statuses.of(r.entry)
		}
		out.Groups = append(out.Groups, g)
	}
	out.Page = page
	return &out, nil
}

// candidateGroups returns the groups of the requested topic, or else the named group, or else all.
func candidateGroups(c *call.Call, in *groupsQuery) (all []inspect.Group) {
	names := []string{in.Name}
	if in.Topic != "" {
		t, _ := c.Broker.InspectTopic(in.Topic)
		names = t.Groups
	} else if in.Name == "" {
		return c.Broker.InspectGroups()
	}
	for _, name := range names {
		if g, ok := c.Broker.InspectGroup(name); ok {
			g.Queues = nil
			all = append(all, g)
		}
	}
	return all
}

func subscribedTopics(g *inspect.Group) (names []string) {
	for _, s := range g.Subscriptions {
		if _, ofGroup := message.OwnerOf(s.Topic); !ofGroup {
			names = append(names, s.Topic)
		}
	}
	return names
}

// consumerCount counts client IDs, because queues are assigned to those.
func consumerCount(g *inspect.Group) int {
	return len(slices.Compact(slices.Sorted(slices.Values(g.ClientIDs()))))
}

func Clients(c *call.Call, in *call.ByTeam) (*api.Clients, error) {
	owners := c.Registry.Current()
	out := &api.Clients{Clients: teams.Only(c.Broker.InspectClients(), func(k *inspect.Client) bool {
		return in.Selects(owners, api.KindGroup, slices.Concat(k.ConsumerOf, k.ProducerOf)...)
	})}
	out.Applications = map[string]string{}
	for i := range out.Clients {
		if a := c.Applications().OfClient(out.Clients[i].ClientID); a != nil {
			out.Applications[out.Clients[i].ClientID] = a.Name
		}
	}
	if c.Unreached != nil {
		out.Unreached = c.Unreached()
	}
	return out, nil
}
