package backups

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/cluster/meta"
	"github.com/contrailmq/contrail/broker/cluster/plan"
	"github.com/contrailmq/contrail/broker/replica/backup"
	"github.com/contrailmq/contrail/broker/replica/topology"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// checkGroups checks that this node is an initial member and that it will run every broker group in the backup. It sets the
// topology with which the node starts.
func (r *restorer) checkGroups() error {
	c := &r.conf.Replication
	configured := []string{r.conf.Broker}
	if c.On() {
		configured = c.Groups()
		if !slices.Contains(c.InitialMembers(), c.ID) && !r.standby {
			return fmt.Errorf("node %d is not one of the initial members %v (replication.founders), so it cannot be restored; start it with an empty data directory and add it to the cluster",
				c.ID, c.InitialMembers())
		}
	}
	for _, name := range r.plan.Unknown {
		if !slices.Contains(configured, name) {
			return fmt.Errorf("--without-group: neither the backups nor the configuration have a broker group %.100q", name)
		}
	}
	r.topology = r.plan.Topology.Restored(configured, r.members())
	if len(r.without) > 0 { // the cluster's first leader audits this list, and thereby commits the topology
		r.topology.LastDiscard = plan.NotRestored(r.without)
	}
	if !c.On() || r.standby { // a single node runs no added group, and a standby gets the addresses from its own site
		r.topology.Groups = nil
	}
	running := slices.DeleteFunc(slices.Clone(configured), func(name string) bool { return r.topology.Retired[name].Removed })
	for _, g := range r.topology.Groups {
		running = append(running, g.Name)
	}
	var inBackup []string
	for _, g := range r.plan.Groups {
		inBackup = append(inBackup, g.Name)
	}
	missing := slices.DeleteFunc(slices.Clone(inBackup), func(name string) bool { return slices.Contains(running, name) })
	if err := r.checkConfigured(configured, missing); err != nil {
		return err
	}
	r.describeGroups(running, inBackup)
	return nil
}

// checkConfigured returns an error with every change that the configured broker groups need. missing are those of the backup that the
// node would not run.
func (r *restorer) checkConfigured(configured, missing []string) error {
	var errs []error
	precedesMeta := func(name string) bool { return name < r.plan.Meta }
	early := slices.DeleteFunc(slices.Clone(configured), func(name string) bool { return !precedesMeta(name) })
	if len(early) > 0 && r.conf.Replication.On() {
		errs = append(errs, fmt.Errorf("broker group %s stores the cluster's topology, users and rules, so its name must sort first in the configuration; leave %s out of replication.nodes[].brokers",
			r.plan.Meta, strings.Join(early, ", ")))
	}
	switch {
	case len(missing) == 0:
	case !r.conf.Replication.On() && len(r.plan.Groups) == 1:
		errs = append(errs, fmt.Errorf("the backup has broker group %s, but the configuration has %s; set broker to %[1]s", missing[0], configured[0]))
	case !r.conf.Replication.On():
		errs = append(errs, fmt.Errorf("the backup also has %s, but a node without replication settings has only one broker group; configure a cluster of one node (docs/backup.md#restore-to-one-node)",
			strings.Join(missing, ", ")))
	default:
		for _, name := range missing {
			advice := "add it to replication.nodes[].brokers"
			if precedesMeta(name) {
				advice = "it cannot be configured, because its name sorts before that of the meta group " + r.plan.Meta
			}
			if precedesMeta(name) && !r.standby {
				advice += "; " + backup.WithoutAdvice(name)
			}
			errs = append(errs, fmt.Errorf("the backup has broker group %s, but the configuration does not; %s", name, advice))
		}
	}
	return errors.Join(errs...)
}

// describeTime says up to which time the broker groups are restored, and warns of each one that ends before the others.
func (r *restorer) describeTime() {
	stale, latest := r.plan.Stale()
	when := formatTime(r.plan.To)
	for _, g := range stale {
		fmt.Fprintf(r.out, "warning: the backup has broker group %s only up to %s, so it lacks what that group stored later\n", g.Name, formatTime(g.To))
	}
	if len(stale) > 0 {
		fmt.Fprintf(r.out, "to cut all broker groups at the same time instead, empty %s and restore with --to %s\n", r.conf.Dir, when)
		when += fmt.Sprintf(" for broker group %s, and up to %s for the others", stale[0].Name, formatTime(latest))
	}
	fmt.Fprintf(r.out, "%s now holds cluster %s as of %s\n", r.conf.Dir, r.plan.Cluster, when)
}

// describeGroups prints each broker group that does not simply continue as the configuration lists it.
func (r *restorer) describeGroups(running, inBackup []string) {
	for _, name := range running {
		if !slices.Contains(inBackup, name) {
			fmt.Fprintf(r.out, "broker group %s is not in the backup and will start empty; if the old cluster had it, restore again with --without-group %[1]s, because clients remember its offsets\n", name)
		}
	}
	for _, g := range r.topology.Groups {
		fmt.Fprintf(r.out, "broker group %s is not in the configuration; it stays an added group, and the nodes choose its port\n", g.Name)
	}
	for _, name := range slices.Sorted(maps.Keys(r.topology.Retired)) {
		if slices.Contains(r.without, name) {
			fmt.Fprintf(r.out, "broker group %s is left out and counts as removed by force; its messages are lost\n", name)
		} else if r.topology.Retired[name].Removed {
			fmt.Fprintf(r.out, "broker group %s was removed before that time and stays removed\n", name)
		} else {
			fmt.Fprintf(r.out, "broker group %s stays retired; to send to it again, run contrail cluster retire-group --undo %[1]s\n", name)
		}
	}
}

// saveTopology writes the node's copy of the topology, from which it learns that a broker group is removed before it opens
// any group.
func (r *restorer) saveTopology() error {
	p := r.topology
	if r.standby { // version 0 yields to the one in the primary's log
		p = topology.Topology{Retired: p.Retired}
	}
	if len(p.Retired) == 0 && len(p.Groups) == 0 {
		return nil
	}
	var saved meta.TopologyStore
	if err := saved.Load(r.conf.Dir); err != nil {
		return err
	}
	return saved.Update(vfs.OS{}, p)
}
