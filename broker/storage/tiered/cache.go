package tiered

import (
	"container/list"
	"sync"
)

// DefaultCacheBytes is the default size of a node's block cache.
const DefaultCacheBytes = 64 << 20

// maxLoads is the maximum number of block downloads in flight.
const maxLoads = 16

// Cache is an LRU cache of downloaded blocks. Concurrent requests for a block share one download.
type Cache struct {
	maxBlocks int
	loads     chan struct{}

	mu     sync.Mutex
	blocks map[key]*list.Element // element values are *block
	recent list.List             // most recently used first
}

type key struct {
	object string
	number int
}

type block struct {
	key  key
	done chan struct{}
	data []byte
	err  error
}

// NewCache returns a cache of about the given size. It holds at least four blocks.
func NewCache(bytes int64) *Cache {
	return &Cache{maxBlocks: max(4, int(bytes/blockBytes)), blocks: map[key]*list.Element{},
		loads: make(chan struct{}, maxLoads)}
}

func (c *Cache) get(k key, load func() ([]byte, error)) ([]byte, error) {
	b, created := c.getOrCreate(k)
	if created {
		c.loads <- struct{}{}
		c.fill(b, load)
	}
	<-b.done
	return b.data, b.err
}

// prefetch loads a block in the background, unless it is already cached or all download slots are in use.
func (c *Cache) prefetch(k key, load func() ([]byte, error)) {
	select {
	case c.loads <- struct{}{}:
	default:
		return
	}
	b, created := c.getOrCreate(k)
	if !created {
		<-c.loads
		return
	}
	go c.fill(b, load)
}

// getOrCreate returns the block for k. created reports that the block is new and that the caller must fill it.
func (c *Cache) getOrCreate(k key) (b *block, created bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.blocks[k]; e != nil {
		c.recent.MoveToFront(e)
		return e.Value.(*block), false
	}
	b = &block{key: k, done: make(chan struct{})}
	c.blocks[k] = c.recent.PushFront(b)
	for c.recent.Len() > c.maxBlocks {
		oldest := c.recent.Back()
		delete(c.blocks, oldest.Value.(*block).key)
		c.recent.Remove(oldest)
	}
	return b, true
}

// fill loads b and releases the download slot that the caller acquired. A block that fails to load
// is evicted, so the next request retries it.
func (c *Cache) fill(b *block, load func() ([]byte, error)) {
	b.data, b.err = load()
	<-c.loads
	if b.err != nil {
		c.mu.Lock()
		if e := c.blocks[b.key]; e != nil && e.Value == b {
			delete(c.blocks, b.key)
			c.recent.Remove(e)
		}
		c.mu.Unlock()
	}
	close(b.done)
}
