package status

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// View is what one node knows of its cluster, and what others add.
type View struct {
	inspect.Cluster
	Now time.Time
	// Others are answers about broker groups of which the node knows no leader.
	Others []inspect.BrokerGroup
}

const patience = 2 * time.Second // for members that may be away

// AskOthers asks the other members of broker groups that have no leader as far as the node knows.
func (v *View) AskOthers() {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, g := range v.Groups {
		for _, m := range g.Members {
			if g.Leader != 0 || m.ID == g.Member || m.Addr == "" {
				continue
			}
			wg.Go(func() {
				body, err := admin.DoWith(admin.BrokerAt(m.Addr, patience), wire.BrokerGroupInfo, nil)
				var told inspect.BrokerGroup
				if err != nil || json.Unmarshal(body, &told) != nil || told.Name != g.Name {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				v.Others = append(v.Others, told)
			})
		}
	}
	wg.Wait()
	slices.SortFunc(v.Others, func(a, b inspect.BrokerGroup) int { return cmp.Compare(a.Member, b.Member) })
}

// Write shows nodes, broker groups and changes; group "": all broker groups.
func (v *View) Write(out io.Writer, group string) error {
	w := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	v.nodes(w)
	for i := range v.Groups {
		if g := &v.Groups[i]; group == "" || g.Name == group {
			v.group(w, g)
		}
	}
	for i, p := range v.Changes {
		if i == 0 {
			fmt.Fprintln(w, "\nCHANGE\tSTATE\tDONE\tSINCE\t")
		}
		fmt.Fprintf(w, "%s %s\t%s\t%d %%\t%s\t%s\n", p.Kind, p.Subject, p.State, p.Percent,
			time.UnixMilli(p.Since).Format(time.DateTime), p.Text)
	}
	return w.Flush()
}

func (v *View) nodes(w io.Writer) {
	if len(v.Nodes) == 0 {
		if v.NodeVersion != "" {
			fmt.Fprintln(w, "version", v.NodeVersion)
		}
		return
	}
	fmt.Fprintln(w, "NODE\tNAME\tSTATE\tLEADS\tMEMBER OF\tVERSION")
	for i := range v.Nodes {
		n := &v.Nodes[i]
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%s\n", n.ID, n.Name, v.state(n), names(n.Leads), names(n.MemberOf),
			cmp.Or(n.Version, "?"))
	}
	if versions := v.versions(); len(versions) > 1 {
		fmt.Fprintln(w, "\nNodes run different versions:", strings.Join(versions, ", "))
	}
}

// versions that nodes run, each with its nodes.
func (v *View) versions() (all []string) {
	var known []string
	nodes := map[string][]string{}
	for _, n := range v.Nodes {
		if n.Version == "" {
			continue
		}
		if nodes[n.Version] == nil {
			known = append(known, n.Version)
		}
		nodes[n.Version] = append(nodes[n.Version], n.Name)
	}
	for _, version := range known {
		all = append(all, fmt.Sprintf("%s (%s)", version, strings.Join(nodes[version], ", ")))
	}
	return all
}

func (v *View) state(n *inspect.ClusterNode) string {
	var parts []string
	if n.Drained {
		parts = append(parts, "drained")
	}
	unled := v.unled(n.ID)
	switch {
	case v.away(n):
		parts = append(parts, "no answer")
	case len(unled) > 0:
		parts = append(parts, "no leader in "+strings.Join(unled, ", "))
	case !n.Drained:
		parts = append(parts, "serves")
	}
	if n.ReplacedBy != 0 {
		parts = append(parts, fmt.Sprintf("replaced by %d", n.ReplacedBy))
	}
	return strings.Join(parts, ", ")
}

// away says that none of the groups that know a node as a member heard of it lately. A node without members is away
// when it does not tell its version.
func (v *View) away(n *inspect.ClusterNode) bool {
	known := false
	for i := range v.Groups {
		for _, m := range v.Groups[i].Members {
			if m.ID == n.ID && m.Active {
				return false
			}
			known = known || m.ID == n.ID
		}
	}
	return known || v.NodeVersion != "" && n.Version == ""
}

// unled are the broker groups for which a node can do nothing, because its member has no leader.
func (v *View) unled(id uint64) (groups []string) {
	for i := range v.Groups {
		g := &v.Groups[i]
		member := slices.ContainsFunc(g.Members, func(m inspect.BrokerMember) bool { return m.ID == id })
		cutOff := v.ledElsewhere(g) != nil // the node that was asked, and nobody else
		if g.Leader == 0 && member && (!cutOff || id == g.Member) {
			groups = append(groups, g.Name)
		}
	}
	return groups
}

// ledElsewhere is the answer of a member that knows a leader; nil: none does.
func (v *View) ledElsewhere(g *inspect.BrokerGroup) *inspect.BrokerGroup {
	i := slices.IndexFunc(v.Others, func(o inspect.BrokerGroup) bool { return o.Name == g.Name && o.Leader != 0 })
	if i < 0 {
		return nil
	}
	return &v.Others[i]
}

func names(all []string) string { return cmp.Or(strings.Join(all, ", "), "-") }

func (v *View) group(w io.Writer, g *inspect.BrokerGroup) {
	leader := "nobody"
	if g.Leader != 0 {
		leader = strconv.FormatUint(g.Leader, 10)
	}
	fmt.Fprintf(w, "\nbroker group %s, term %d, leader %s, commit %d, applied here %d\n", g.Name, g.Term, leader,
		g.CommitIndex, g.AppliedIndex)
	if g.Leader == 0 {
		fmt.Fprintln(w, v.noLeader(g))
	}
	if g.Stopped != "" {
		fmt.Fprintln(w, "this member has stopped:", g.Stopped)
	}
	fmt.Fprintln(w, "MEMBER\tSTATE\tACTIVE\tENTRY\tLAG\tADDRESS")
	for _, m := range g.Members {
		entry, lag := strconv.FormatUint(m.MatchIndex, 10), strconv.FormatInt(m.LagEntries, 10)
		if m.LagEntries < 0 {
			entry, lag = "?", "?"
		}
		fmt.Fprintf(w, "%d\t%s\t%t\t%s\t%s\t%s\n", m.ID, m.State, m.Active, entry, lag, m.Addr)
	}
}

// noLeader says what it means that the node that was asked knows no leader, and who says so.
func (v *View) noLeader(g *inspect.BrokerGroup) string {
	if o := v.ledElsewhere(g); o != nil {
		return fmt.Sprintf("member %d is cut off%s: member %d says that %d leads", g.Member, v.since(g.NoLeaderSince),
			o.Member, o.Leader)
	}
	say, since := []string{strconv.FormatUint(g.Member, 10)}, g.NoLeaderSince
	for _, o := range v.Others {
		if o.Name == g.Name {
			say, since = append(say, strconv.FormatUint(o.Member, 10)), cmp.Or(since, o.NoLeaderSince)
		}
	}
	return fmt.Sprintf("NO LEADER%s: nothing can be sent, and consumers get at most what is stored already (members that answered: %s)",
		v.since(since), strings.Join(say, ", "))
}

func (v *View) since(ms int64) string {
	if ms == 0 {
		return ""
	}
	at := time.UnixMilli(ms)
	return fmt.Sprintf(" since %s (%s)", at.Format(time.DateTime), max(0, v.Now.Sub(at)).Round(time.Second))
}
