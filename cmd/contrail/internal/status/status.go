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
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// View is one node's view of its cluster, supplemented by responses from other nodes.
type View struct {
	inspect.Cluster
	Now time.Time
	// Others holds other replicas' views of the broker groups for which the node knows no leader.
	Others []inspect.BrokerGroup
	// Unasked is true if the other replicas cannot be queried, so that an empty Others proves nothing.
	Unasked bool
}

const queryTimeout = 2 * time.Second // short, because replicas may be unreachable

// QueryOthers fills v.Others by querying the other replicas of each broker group for which the node
// knows no leader.
func (v *View) QueryOthers() {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, g := range v.Groups {
		for _, m := range g.Members {
			if g.Leader != 0 || m.ID == g.Member || m.Addr == "" {
				continue
			}
			wg.Go(func() {
				body, err := admin.DoWith(admin.BrokerAt(m.Addr, queryTimeout), wire.BrokerGroupInfo, nil)
				var info inspect.BrokerGroup
				if err != nil || json.Unmarshal(body, &info) != nil || info.Name != g.Name {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				v.Others = append(v.Others, info)
			})
		}
	}
	wg.Wait()
	slices.SortFunc(v.Others, func(a, b inspect.BrokerGroup) int { return cmp.Compare(a.Member, b.Member) })
}

func newTable(out io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(out, 0, 0, 3, ' ', 0) }

// Write prints the cluster's health, nodes, broker groups and changes. If group is not empty, other broker
// groups are omitted.
func (v *View) Write(out io.Writer, group string) error {
	w := newTable(out)
	if v.Health != nil {
		v.summary(w)
	}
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
		fmt.Fprintf(w, "%s %s\t%s\t%d%%\t%s\t%s\n", p.Kind, p.Subject, p.State, p.Percent,
			time.UnixMilli(p.Since).Format(time.DateTime), p.Text)
	}
	if v.Health != nil {
		v.details(w)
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

// versions lists each running version together with the nodes that run it.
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
	leaderless := v.leaderlessGroups(n.ID)
	switch {
	case v.unfit(n.ID) != "": // a replica that has stopped is inactive, but its node can be reached
		parts = append(parts, "unfit ("+v.unfit(n.ID)+")")
	case v.unreachable(n):
		parts = append(parts, "unreachable")
	case v.stopping(n.ID):
		parts = append(parts, "stopping")
	case len(leaderless) > 0:
		parts = append(parts, "no leader in "+strings.Join(leaderless, ", "))
	case !n.Drained:
		parts = append(parts, "serving")
	}
	if n.ReplacedBy != 0 {
		parts = append(parts, fmt.Sprintf("replaced by %d", n.ReplacedBy))
	}
	return strings.Join(parts, ", ")
}

// unreachable reports whether n is inactive in every broker group that it belongs to. A node
// without replicas is unreachable if it did not report its version.
func (v *View) unreachable(n *inspect.ClusterNode) bool {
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

// leaderlessGroups returns the broker groups in which the node's replica has no leader.
func (v *View) leaderlessGroups(id uint64) (groups []string) {
	for i := range v.Groups {
		g := &v.Groups[i]
		member := slices.ContainsFunc(g.Members, func(m inspect.BrokerMember) bool { return m.ID == id })
		cutOff := v.ledElsewhere(g) != nil // another replica knows a leader, so only the queried node lacks one
		if g.Leader == 0 && member && (!cutOff || id == g.Member) {
			groups = append(groups, g.Name)
		}
	}
	return groups
}

// ledElsewhere returns the view of another replica that knows a leader for g, or nil.
func (v *View) ledElsewhere(g *inspect.BrokerGroup) *inspect.BrokerGroup {
	i := slices.IndexFunc(v.Others, func(o inspect.BrokerGroup) bool { return o.Name == g.Name && o.Leader != 0 })
	if i < 0 {
		return nil
	}
	return &v.Others[i]
}

func names(all []string) string { return cmp.Or(strings.Join(all, ", "), "-") }

func (v *View) group(w io.Writer, g *inspect.BrokerGroup) {
	if v.Health != nil && v.Health.Site.IsStandby() {
		fmt.Fprintf(w, "\nbroker group %s, copied to this node up to entry %d\n", g.Name, g.AppliedIndex)
		return
	}
	leader := "none"
	if g.Leader != 0 {
		leader = strconv.FormatUint(g.Leader, 10)
	}
	fmt.Fprintf(w, "\nbroker group %s, term %d, leader %s, committed %d, applied on this node %d\n", g.Name, g.Term, leader,
		g.CommitIndex, g.AppliedIndex)
	if g.Leader == 0 {
		fmt.Fprintln(w, v.noLeader(g))
	}
	if g.Stopped != "" {
		fmt.Fprintln(w, "this replica has stopped:", g.Stopped)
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

// noLeader explains why the queried node knows no leader for g: either it is partitioned, or the
// group has none.
func (v *View) noLeader(g *inspect.BrokerGroup) string {
	if o := v.ledElsewhere(g); o != nil {
		return fmt.Sprintf("replica %d is cut off from the leader%s: replica %d reports that %d is the leader", g.Member, v.since(g.NoLeaderSince),
			o.Member, o.Leader)
	}
	if v.Unasked && len(g.Members) > 1 {
		return fmt.Sprintf("replica %d knows NO LEADER%s: there is none, or this node is cut off; ask another node to tell which", g.Member,
			v.since(g.NoLeaderSince))
	}
	responders, since := []string{strconv.FormatUint(g.Member, 10)}, g.NoLeaderSince
	for _, o := range v.Others {
		if o.Name == g.Name {
			responders, since = append(responders, strconv.FormatUint(o.Member, 10)), cmp.Or(since, o.NoLeaderSince)
		}
	}
	return fmt.Sprintf("NO LEADER%s: sends fail, and consumers can at most read messages that are already stored (replicas that responded: %s)",
		v.since(since), strings.Join(responders, ", "))
}

func (v *View) since(ms int64) string {
	if ms == 0 {
		return ""
	}
	at := time.UnixMilli(ms)
	return fmt.Sprintf(" since %s (%s)", at.Format(time.DateTime), max(0, v.Now.Sub(at)).Round(time.Second))
}
