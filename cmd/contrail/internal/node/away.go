package node

import (
	"context"
	"fmt"
	"path"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/storage/far"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// keepAway has old segments of a broker group leave the disk for log.store.
func (n *node) keepAway(b *broker, o *service.Options) error {
	place := n.conf.Log.Store
	if place == "" {
		away, err := far.Away(vfs.OS{}, o.Dir)
		if err == nil && away > 0 {
			err = fmt.Errorf("log.store: none; %d segments of %s are in the store that was set here before: name it again",
				away, b.name)
		}
		return err
	}
	store, err := objects.Open(place, objects.S3{})
	if err != nil {
		return fmt.Errorf("log.store: %w", err)
	}
	if n.blocks == nil {
		n.blocks = far.NewCache(far.CacheBytes)
	}
	fs := far.New(far.Options{Disk: vfs.OS{}, Dir: o.Dir, Store: store, Cache: n.blocks, Log: n.log,
		Into: path.Join(n.conf.Cluster, b.name, n.conf.Node)})
	b.onStop(func(context.Context) error { return fs.Close() })
	o.FS, o.Away, o.KeepLocal = fs, fs, n.conf.KeepLocalFor()
	return nil
}
