package node

import (
	"fmt"
	"path"

	"github.com/contrailmq/contrail/broker/cluster/groups"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// configureTieredStorage configures o to offload old segments to log.store. It fails if segments were offloaded
// but log.store is no longer set.
func (n *node) configureTieredStorage(b *groups.Replica, o *service.Options) error {
	location := n.conf.Log.Store
	if location == "" {
		offloaded, err := tiered.CountOffloaded(vfs.OS{}, o.Dir)
		if err == nil && offloaded > 0 {
			err = fmt.Errorf("log.store is not set, but %s has offloaded segments (%d); restore the previous setting",
				b.Name, offloaded)
		}
		return err
	}
	store, err := objects.Open(location, objects.S3{})
	if err != nil {
		return fmt.Errorf("log.store: %w", err)
	}
	if n.blocks == nil {
		n.blocks = tiered.NewCache(tiered.DefaultCacheBytes)
	}
	fs := tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: o.Dir, Store: store, Cache: n.blocks, Log: n.log,
		Prefix: path.Join(n.conf.Cluster, b.Name, n.conf.Node)})
	b.Stops.AddCloser(fs.Close)
	o.FS, o.Offloader, o.KeepLocal = fs, fs, n.conf.KeepLocalFor()
	return nil
}
