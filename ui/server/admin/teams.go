package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/policy"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// Limits of teams.
const (
	maxTeams        = 1000
	maxTeamPatterns = 500 // for the topics of one team, and again for its consumer groups
)

// teamPattern matches a name or a prefix. It must not start with %, as the names of retry and dead-letter topics do.
var teamPattern = regexp.MustCompile(`^[\w|+-][\w|+%-]{0,254}\*?$`)

type teamsQuery struct {
	Text   string    `query:"q" doc:"Filter by text in the name. Case is ignored."`
	Totals call.Flag `query:"totals" doc:"Set to 1 to count the topics and consumer groups of each team."`
}

func Teams(c *call.Call, in *teamsQuery) (*api.Teams, error) {
	state, members := c.Registry.Current(), teamMembers(c)
	names := slices.Concat(state.Owners(), slices.Collect(maps.Keys(state.Teams())), slices.Collect(maps.Keys(members)))
	slices.Sort(names)
	var out api.Teams
	for _, name := range slices.Compact(names) {
		if (c.Team == nil || c.Team.IsMember(name)) && strings.Contains(strings.ToLower(name), strings.ToLower(in.Text)) {
			out.Teams = append(out.Teams, describeTeam(state, name, members[name]))
		}
	}
	if in.Totals && len(out.Teams) > 0 {
		addTotals(c, state, out.Teams)
	}
	return &out, nil
}

// addTotals counts what each team owns, as far as the user sees it.
func addTotals(c *call.Call, state *registry.State, teams []api.Team) {
	totals := map[string]*api.TeamTotals{}
	for i := range teams {
		teams[i].Owned = &api.TeamTotals{}
		totals[teams[i].Name] = teams[i].Owned
	}
	for _, t := range c.Broker.InspectTopics() {
		_, ofGroup := message.OwnerOf(t.Name)
		if owned := totals[state.Owner(registry.KindTopic, t.Name)]; owned != nil && !t.System && !ofGroup {
			owned.Topics++
		}
	}
	for _, g := range c.Broker.InspectGroups() {
		if owned := totals[state.Owner(registry.KindGroup, g.Name)]; owned != nil && !g.System {
			owned.Groups++
			owned.Lag += g.LagMessages
		}
	}
}

// teamMembers returns the names of the users in each team. A team user learns only of itself.
func teamMembers(c *call.Call) map[string][]string {
	members := map[string][]string{}
	for _, u := range clusterUsers(c) {
		for _, team := range u.Teams {
			members[team] = append(members[team], u.Name)
		}
	}
	return members
}

func clusterUsers(c *call.Call) []api.AccessUser {
	switch {
	case c.Team != nil:
		return []api.AccessUser{{Name: c.User.Name, Teams: c.User.Teams}}
	case c.Access != nil:
		return c.Access.Access().Users
	}
	return nil
}

func describeTeam(state *registry.State, name string, members []string) api.Team {
	t, defined := state.Teams()[name]
	stored, _ := state.Get(registry.KindTeam, name)
	return api.Team{Name: name, Defined: defined, Grants: t.Grants, Members: members, Topics: t.Topics, Groups: t.Groups,
		Receiver: t.Receiver, Version: stored.Version}
}

type teamPath struct {
	Team string `path:"team" resource:"team" doc:"Team name."`
}

var errTeamsObserved = &problem.Problem{Status: http.StatusConflict, Title: "teams cannot be changed while access.mode is observe",
	Detail: "in this mode the console checks no credentials, not even the admin's, so anyone could give a team access",
	Next: "set access.mode to enforce and repeat this; to prepare for that, give each member the same access with " +
		"contrail user allow USER 'Topic:PREFIX*' 'Group:PREFIX*' --actions All"}

func SetTeam(c *call.Call, in *teamPath, b *api.SetTeam) (*api.TeamChanged, error) {
	if c.Access != nil && c.People == nil {
		return nil, errTeamsObserved
	}
	if c.Access != nil || len(b.Join)+len(b.Leave) > 0 {
		if err := mayChangeUsers(c); err != nil {
			return nil, err
		}
	}
	var badName error
	if err := manage.CheckTeam(in.Team); err != nil || strings.Contains(in.Team, "*") || strings.TrimSpace(in.Team) != in.Team {
		badName = problem.BadParam("team", in.Team, fmt.Sprintf("1 to %d characters on one line, without * or surrounding spaces", manage.MaxTeam))
	}
	state := c.Registry.Current()
	out := api.TeamChanged{Before: describeTeam(state, in.Team, teamMembers(c)[in.Team])}
	var err error
	out.After, err = planTeam(c, state, out.Before, b)
	if err = parse.Join(problem.InField("team", badName), err); err != nil || b.DryRun {
		return &out, err
	}
	edit, after := registry.Edit{Kind: registry.KindTeam, Name: in.Team, IfVersion: cmp.Or(b.IfVersion, &out.Before.Version)}, &out.After
	if *edit.IfVersion != out.Before.Version { // fail before any member leaves
		_, err := state.Apply(&registry.Change{Edits: []registry.Edit{edit}}, time.Now())
		return nil, sources.RejectedEdits(err)
	}
	if b.Delete {
		audited.AuditRecord(c.Request).Action = "team.delete"
	} else {
		edit.Spec, _ = json.Marshal(registry.Team{Topics: after.Topics, Groups: after.Groups, Receiver: after.Receiver,
			Grants: after.Grants}) // it cannot fail
	}
	// In this order, a failure never leaves a user with more access than before or after the change.
	if err = setMembership(c, in.Team, b.Leave, false); err == nil {
		if err = c.SaveEdits(edit); err == nil {
			err = setMembership(c, in.Team, b.Join, true)
		}
	}
	before := out.Before
	before.Version = 0 // it is not part of the change
	audited.AuditRecord(c.Request).Changes = audit.Diff(audit.ValuesOf(before), audit.ValuesOf(out.After))
	c.LogAction("change team", err, "team", in.Team)
	return &out, err
}

// planTeam validates a request, and returns the team after it.
func planTeam(c *call.Call, state *registry.State, before api.Team, b *api.SetTeam) (t api.Team, err error) {
	t.Members, err = planMembers(c, &before, b)
	badMembers := problem.InField("join", err)
	t.Name = before.Name
	switch {
	case b.Delete && !before.Defined:
		return t, cmp.Or[error](badMembers, problem.NotFound("no such team", t.Name))
	case b.Delete:
		return t, badMembers
	case !before.Defined && len(state.Teams()) >= maxTeams:
		return t, problem.NothingSaved(fmt.Sprintf("the cluster already has the maximum of %d teams", maxTeams), "delete a team")
	}
	t.Defined, t.Grants = true, c.User != nil
	t.Receiver = strings.TrimSpace(*cmp.Or(b.Receiver, &before.Receiver))
	var badReceiver, badTopics, badGroups error
	if _, ok := state.Get(policy.KindReceiver, t.Receiver); t.Receiver != "" && !ok {
		badReceiver = problem.NotFound("no such stored receiver", t.Receiver)
	}
	t.Topics, badTopics = planPatterns(state, t.Name, api.KindTopic, *cmp.Or(b.Topics, &before.Topics), b.Adopt)
	t.Groups, badGroups = planPatterns(state, t.Name, api.KindGroup, *cmp.Or(b.Groups, &before.Groups), b.Adopt)
	return t, parse.Join(badMembers, problem.InField("receiver", badReceiver), problem.InField("topics", badTopics),
		problem.InField("groups", badGroups))
}

// planMembers returns a team's members after a request. Users that had its name only as a label must be accepted
// explicitly, because they would gain access.
func planMembers(c *call.Call, before *api.Team, b *api.SetTeam) ([]string, error) {
	users := clusterUsers(c)
	for _, name := range slices.Concat(b.Join, b.Leave) {
		if !slices.ContainsFunc(users, func(u api.AccessUser) bool { return u.Name == name }) {
			return nil, problem.NotFound("no such user", name)
		}
		if slices.Contains(b.Join, name) && slices.Contains(b.Leave, name) {
			return nil, problem.BadParam("join", name, "a user that does not also leave")
		}
	}
	staying := teams.Only(before.Members, func(name *string) bool { return !slices.Contains(b.Leave, *name) && !slices.Contains(b.Join, *name) })
	if len(staying) > 0 && !before.Grants && !b.Adopt && !b.Delete {
		return nil, problem.NothingSaved(fmt.Sprintf("these users have the label %q, and would gain access to what the team owns: %s",
			before.Name, problem.Clip(strings.Join(staying, ", "))), "list each of them in join or leave, or accept them with adopt")
	}
	return slices.Compact(slices.Sorted(slices.Values(append(staying, b.Join...)))), nil
}

// TeamPatterns validates a team's patterns of one kind, and returns them sorted and without those that others cover.
func TeamPatterns(kind string, given []string) (kept []string, err error) {
	all := teams.Only(given, func(p *string) bool { *p = strings.TrimSpace(*p); return *p != "" })
	// Each prefix comes just before what it covers.
	order := strings.NewReplacer("*", "\x00")
	slices.SortFunc(all, func(a, b string) int { return cmp.Compare(order.Replace(a+"\x01"), order.Replace(b+"\x01")) })
	for _, pattern := range all {
		if !teamPattern.MatchString(pattern) {
			return nil, problem.BadParam(kind+"s", pattern, "a name, or the start of one followed by *")
		}
		if len(kept) == 0 || !registry.Covers(kept[len(kept)-1], pattern) {
			kept = append(kept, pattern)
		}
	}
	if len(kept) > maxTeamPatterns {
		return nil, problem.BadParam(kind+"s", call.Itoa(len(kept)), fmt.Sprintf("at most %d names and prefixes", maxTeamPatterns))
	}
	return kept, nil
}

// planPatterns returns a team's patterns of one kind after a request, or an error if they overlap another team's.
func planPatterns(state *registry.State, team, kind string, given []string, adopt bool) (kept []string, err error) {
	all := slices.Clone(given)
	if adopt {
		for _, o := range state.List(sources.RegistryKinds[kind]) {
			if state.Info(o.Kind, o.Name).Team == team && masked.IsUserTopic(o.Name) {
				all = append(all, o.Name)
			}
		}
	}
	if kept, err = TeamPatterns(kind, all); err != nil {
		return nil, err
	}
	for name, other := range state.Teams() {
		for _, theirs := range map[string][]string{api.KindTopic: other.Topics, api.KindGroup: other.Groups}[kind] {
			overlaps := func(ours string) bool { return registry.Covers(ours, theirs) || registry.Covers(theirs, ours) }
			if i := slices.IndexFunc(kept, overlaps); name != team && i >= 0 {
				return nil, problem.NothingSaved(fmt.Sprintf("the %s %q overlaps %q of team %q", teams.KindNames[kind], kept[i], theirs, name),
					"choose a narrower prefix, or change the other team first")
			}
		}
	}
	return kept, nil
}

// setMembership adds users to a team, or removes them.
func setMembership(c *call.Call, team string, names []string, member bool) error {
	for _, u := range clusterUsers(c) {
		if !slices.Contains(names, u.Name) || slices.Contains(u.Teams, team) == member {
			continue
		}
		teams := teams.Only(u.Teams, func(name *string) bool { return *name != team })
		if member {
			teams = append(teams, team)
		}
		if _, err := c.Access.ChangeAccess(c.Actor(), u.Name, api.AccessChange{Act: api.AccessTeams, Teams: teams}); err != nil {
			return problem.ChangeProblem(fmt.Errorf("user %s: %w", u.Name, err))
		}
	}
	return nil
}
