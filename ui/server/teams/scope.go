package teams

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/diagnostics/findings"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// TeamScope decides what a team user may see and do during one request. A team user is one without the Get permission
// on the cluster, and sees the topics and consumer groups on which it has any right. Decisions depend only on names, so
// they never reveal whether a topic or group exists. A TeamScope is safe for concurrent use.
type TeamScope struct {
	user     *sources.User
	from     netip.Addr
	people   sources.People
	registry sources.Registry
	broker   sources.Broker // unrestricted

	seen         sync.Map // from resource to bool
	Restriction  func() *trail.Restriction
	Applications func() *applications.Directory
}

type resource struct{ kind, name string }

type teamScopeKey struct{}

// TeamOf returns the scope of a team user's request, or nil for any other request.
func TeamOf(ctx context.Context) *TeamScope {
	t, _ := ctx.Value(teamScopeKey{}).(*TeamScope)
	return t
}

// Restrict replaces the sources in o with those that a team user sees from an address, and returns that user's scope. The whole
// registry stays readable, because changes are validated against all of it.
func Restrict(o *sources.Options, user *sources.User, from netip.Addr) *TeamScope {
	t := &TeamScope{user: user, from: from, people: o.People, registry: o.Registry, broker: o.Broker}
	t.Restriction = sync.OnceValue(t.visibleNames)
	t.Applications = sync.OnceValue(func() *applications.Directory {
		if o.ApplicationSource == nil {
			return applications.NewDirectory(false)
		}
		return o.ApplicationSource.Directory().Restrict(t.SeesGroup)
	})
	o.Broker, o.Access = teamBroker{t}, nil
	o.Registry, o.Migration = teamRegistry{o.Registry, ShareOf(user)}, nil
	if o.Operator != nil {
		o.Operator = newTeamOperator(o.Operator, t)
	}
	if o.Controls != nil {
		o.Controls = teamControls{o.Controls, o.Controls, t}
	}
	if o.Alerts != nil {
		o.Alerts = teamAlerts{o.Alerts, t}
	}
	if o.Reports != nil {
		o.Reports = teamReports{o.Reports, o.Reports, t}
	}
	o.Unreached = nil // hosts belong to no team
	if lookups := o.MissingTopic; lookups != nil {
		o.MissingTopic = func(name string) (*findings.Finding, bool) {
			if !t.SeesTopic(name) {
				return nil, true
			}
			f, complete := lookups(name)
			if f != nil {
				f = &(&findings.Report{Active: []findings.Finding{*f}}).Restrict(t).Active[0]
			}
			return f, complete
		}
	}
	if latest := o.Findings; latest != nil {
		o.Findings = sync.OnceValue(func() *findings.Report {
			if r := latest(); r != nil {
				return r.Restrict(t)
			}
			return nil
		})
	}
	return t
}

// In returns a context from which TeamOf returns t.
func (t *TeamScope) In(ctx context.Context) context.Context {
	return context.WithValue(ctx, teamScopeKey{}, t)
}

// MayRead reports whether the user may read the contents of a topic's messages.
func (t *TeamScope) MayRead(topic string) bool { return t.has(sources.RightRead, api.KindTopic, topic) }

func NotForTeams(user *sources.User) error {
	return &problem.Problem{Status: http.StatusForbidden, Title: "this is not available to team users",
		Detail: "user " + user.Name + " may see only its own topics and consumer groups",
		Next:   "ask an administrator of the cluster to do this"}
}

// rights returns the rights that the user's policies allow on a topic or consumer group. The user may also manage its
// alerts with the Update right, or if the user sees it, belongs to the team that owns it, and no policy denies Update.
func (t *TeamScope) rights(kind, name string) sources.Rights {
	if kind == api.KindTopic {
		if message.IsHoldingTopic(name) || message.IsTraceTopic(name) { // these hold data of all topics
			return 0
		}
		if group, ok := message.OwnerOf(name); ok {
			origin, isPopRetry := strings.CutPrefix(name, inspect.PopRetryPrefix(group))
			if !t.SeesGroup(group) || isPopRetry && !t.SeesTopic(origin) { // its name would reveal theirs
				return 0
			}
		}
	}
	allowed, refused := t.people.Policies(t.user.Name, kind, name, t.from)
	if allowed&sources.RightUpdate != 0 || allowed != 0 && refused&sources.RightUpdate == 0 && len(t.user.Teams) > 0 &&
		t.IsMember(t.ownerOf(kind, name)) {
		allowed |= sources.RightAlerts
	}
	return allowed
}

func (t *TeamScope) ownerOf(kind, name string) string {
	return t.registry.Current().Owner(sources.RegistryKinds[kind], name)
}

func (t *TeamScope) IsMember(team string) bool {
	return team != "" && slices.Contains(t.user.Teams, team)
}

// has reports whether the user has one of the given rights.
func (t *TeamScope) has(rights sources.Rights, kind, name string) bool {
	return t.rights(kind, name)&rights != 0
}

// SeesTopic and SeesGroup implement inspect.Visibility.
func (t *TeamScope) SeesTopic(name string) bool { return t.sees(api.KindTopic, name) }

func (t *TeamScope) SeesGroup(name string) bool { return t.sees(api.KindGroup, name) }

// ApplicationName implements findings.ApplicationNamer.
func (t *TeamScope) ApplicationName(name string) string { return t.Applications().ShownAs(name) }

func (t *TeamScope) sees(kind, name string) bool {
	if name == "" {
		return false
	}
	key := resource{kind, name}
	if known, ok := t.seen.Load(key); ok {
		return known.(bool)
	}
	visible := t.has(sources.AnyRight, kind, name)
	t.seen.Store(key, visible)
	return visible
}

// Require returns a problem unless the user has one of the given rights.
func (t *TeamScope) Require(rights sources.Rights, kind, name string) error {
	if t.has(rights, kind, name) {
		return nil
	}
	detail := fmt.Sprintf("user %s needs %s on %s %q", t.user.Name, rights, kind, problem.Clip(name))
	switch rights {
	case sources.AnyRight:
		detail = fmt.Sprintf("user %s has no permission on %s %q", t.user.Name, kind, problem.Clip(name))
	case sources.RightAlerts:
		detail += ", or any permission on it and membership in the team that owns it"
	}
	return denied(detail)
}

// denied returns the problem for a request that exceeds a team user's rights.
func denied(detail string) *problem.Problem {
	return &problem.Problem{Status: http.StatusForbidden, Title: "permission denied", Detail: detail,
		Next: "check the name, or ask a super user for access"}
}

// knownNames lists the topics or the consumer groups, some of them twice. Those that only other nodes hold are known here
// if they have a description.
func (t *TeamScope) knownNames(kind string) (names []string) {
	if kind == api.KindTopic {
		for _, topic := range t.broker.InspectTopics() {
			names = append(names, topic.Name)
		}
	} else {
		for _, g := range t.broker.InspectGroups() {
			names = append(names, g.Name)
		}
	}
	for _, o := range t.registry.Current().List(sources.RegistryKinds[kind]) {
		names = append(names, o.Name)
	}
	return names
}

// visibleNames lists the topics and consumer groups that the user sees.
func (t *TeamScope) visibleNames() *trail.Restriction {
	topics, groups := t.knownNames(api.KindTopic), t.knownNames(api.KindGroup)
	slices.Sort(groups)
	groups = Only(slices.Compact(groups), func(name *string) bool { return t.SeesGroup(*name) })
	for _, name := range groups { // a scheduled retry names its topic before that exists
		topics = append(topics, message.RetryPrefix+name)
	}
	slices.Sort(topics)
	return &trail.Restriction{Groups: groups,
		Topics: Only(slices.Compact(topics), func(name *string) bool { return t.SeesTopic(*name) })}
}

// CanSearch reports whether the restriction includes the topic and the consumer group that q names. If it does not, as
// after they have been deleted, an empty result proves nothing.
func (t *TeamScope) CanSearch(q *trail.Query) bool {
	r := t.Restriction()
	return (q.Topic == "" || message.IsHoldingTopic(q.Topic) || slices.Contains(r.Topics, q.Topic)) &&
		(q.Group == "" || slices.Contains(r.Groups, q.Group))
}

// ReadsAllVisible reports whether the user may read the messages of every topic that it sees.
func (t *TeamScope) ReadsAllVisible() bool {
	return !slices.ContainsFunc(t.Restriction().Topics,
		func(name string) bool { return !t.has(sources.RightRead, api.KindTopic, name) })
}

// Describe returns the user's rights on a topic or consumer group for the API. It returns nil if t is nil.
func (t *TeamScope) Describe(kind, name string) *api.ResourceRights {
	if t == nil {
		return nil
	}
	r := t.rights(kind, name)
	return &api.ResourceRights{Read: r&sources.RightRead != 0, Send: r&sources.RightSend != 0, Update: r&sources.RightUpdate != 0,
		Delete: r&sources.RightDelete != 0, Alerts: r&sources.RightAlerts != 0}
}

// Only returns a new slice with copies of the elements for which keep returns true. keep may modify the copy.
func Only[T any](all []T, keep func(*T) bool) (kept []T) {
	for _, v := range all {
		if keep(&v) {
			kept = append(kept, v)
		}
	}
	return kept
}
