package node

import (
	"context"
	"fmt"
	"path"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// keepAway configures o to offload old segments to log.store. It fails if segments were offloaded
// but log.store is no longer set.
func (n *node) keepAway(b *broker, o *service.Options) error {
	place := n.conf.Log.Store
	if place == "" {
		away, err := tiered.Away(vfs.OS{}, o.Dir)
		if err == nil && away > 0 {
			err = fmt.Errorf("log.store is not set, but %d segments of %s are offloaded; restore the previous setting",
				away, b.name)
		}
		return err
	}
	store, err := objects.Open(place, objects.S3{})
	if err != nil {
		return fmt.Errorf("log.store: %w", err)
	}
	if n.blocks == nil {
		n.blocks = tiered.NewCache(tiered.CacheBytes)
	}
	fs := tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: o.Dir, Store: store, Cache: n.blocks, Log: n.log,
		Into: path.Join(n.conf.Cluster, b.name, n.conf.Node)})
	b.onStop(func(context.Context) error { return fs.Close() })
	o.FS, o.Offloader, o.KeepLocal = fs, fs, n.conf.KeepLocalFor()
	return nil
}
