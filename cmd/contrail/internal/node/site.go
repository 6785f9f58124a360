package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/contrailmq/contrail/broker/operations/site"
	"github.com/contrailmq/contrail/broker/storage/journal"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// errRestart makes Serve open the node's components again, as after a change of its site's role.
var errRestart = errors.New("restarting")

// openSite decides whether this node serves clients. It must run before any port opens.
func (n *node) openSite(ctx context.Context) error {
	if !n.conf.Is(config.RoleBroker) {
		return nil
	}
	conf, err := siteConfig(&n.conf)
	if err == nil && conf.Name != "" {
		err = n.lockDir()
	}
	if err != nil {
		return err
	}
	n.site, err = site.Open(ctx, site.Options{Conf: conf, Log: n.log, Replicas: n.groups.SiteReplicas, StateDisk: n.groups.ReservedDisk,
		Restart: func(reason string) {
			if n.site.Closed() != nil && n.groups.Started.Load() {
				for _, r := range n.groups.SiteReplicas() {
					r.Fence()
				}
			}
			n.cancel(fmt.Errorf("%w: %s", errRestart, reason))
		}})
	n.groups.Site = n.site
	n.objects.Mirrored = n.site.Confirmed
	return err
}

func siteConfig(c *config.Config) (*site.Config, error) {
	r := &c.Replication
	s := &site.Config{Cluster: c.Cluster, Name: c.Site.Name, Peer: c.Site.Peer, StartAsStandby: c.Site.StartsAsStandby(),
		PeerNodes: c.Site.PeerNodes, Node: r.ID, Dir: c.Dir, TrailDir: c.TrailDir(), SegmentBytes: int64(c.Log.SegmentBytes)}
	if s.Name == "" {
		return s, nil
	}
	keys, err := r.Keys()
	if err != nil {
		return nil, err
	}
	s.Members, s.MetaGroup, s.Keys = c.SiteMembers(), r.Groups()[0], []string{config.Fingerprint(keys.Primary)}
	if keys.Secondary != nil {
		s.Keys = append(s.Keys, config.Fingerprint(keys.Secondary))
	}
	for _, n := range r.Nodes {
		s.Nodes = append(s.Nodes, site.NodeConfig{ID: n.ID, Broker: n.Brokers[s.MetaGroup], GRPC: n.GRPC, NameServer: n.NameServer})
	}
	return s, nil
}

func (n *node) startSite() {
	if n.site.JustPromoted() {
		n.groups.Meta().Record(journal.NewEvent(journal.SitePromoted, "node", n.conf.Node, "site", n.conf.Site.Name))
	}
	if n.site != nil {
		stop := n.site.Start()
		n.stops.AddFunc(stop)
	}
}

// startStandby starts what a standby's node needs besides its replicas. Nothing in it writes to a log or sends alerts.
func (n *node) startStandby(ctx context.Context) error {
	n.member.OpenSaved(ctx)
	for name, cause := range n.groups.Topo.Failed.Range {
		return fmt.Errorf("broker group %v: %v", name, cause)
	}
	n.wiring.Backup.Serve(nil)
	n.diagnosis.StandBy()
	n.stops.AddFunc(n.users.Follow(ctx))
	n.stops.AddFunc(n.retentionChanges.Follow())
	if err := n.keys.Follow(ctx, &n.objects, n.users, n.newUsers, &n.stops); err != nil {
		return err
	}
	n.groups.Started.Store(true)
	n.stops.AddFunc(n.reports.Poll())
	return nil
}

// transportName keeps the nodes of different epochs from exchanging raft messages.
func (n *node) transportName() string {
	if epoch := n.site.Promotion().Epoch; epoch > 0 {
		return fmt.Sprintf("%s/%d", n.conf.Cluster, epoch)
	}
	return n.conf.Cluster
}
