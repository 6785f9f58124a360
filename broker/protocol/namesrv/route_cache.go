package namesrv

import (
	"encoding/json"
	"sync"
)

// routeCache caches encoded routes until the table changes. Thousands of clients may each request
// their routes every 30 s, and a topic that spans hundreds of broker groups has a long route.
type routeCache struct {
	mu      sync.Mutex
	version uint64 // value of Table.changes that the entries are valid for
	byTopic map[string][]byte
	bytes   int
}

const maxRouteCacheBytes = 64 << 20 // bytes

func (b *routeCache) get(version uint64, topic string) []byte {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.version != version {
		return nil
	}
	return b.byTopic[topic]
}

// put caches a body that was computed at or after the given table version.
func (b *routeCache) put(version uint64, topic string, body []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if version < b.version {
		return
	}
	if b.byTopic == nil || version > b.version || b.bytes+len(body) > maxRouteCacheBytes {
		b.version, b.byTopic, b.bytes = version, map[string][]byte{}, 0
	}
	b.byTopic[topic] = body
	b.bytes += len(body)
}

// RouteBody returns the topic's Route as JSON, or nil if no broker serves the topic. The caller
// must not modify the result.
func (t *Table) RouteBody(topic string) ([]byte, error) {
	t.mu.RLock()
	version := t.changes
	t.mu.RUnlock()
	if b := t.routes.get(version, topic); b != nil {
		return b, nil
	}
	r, ok := t.Route(topic)
	if !ok {
		return nil, nil
	}
	b, err := json.Marshal(r)
	if err == nil {
		t.routes.put(version, topic, b)
	}
	return b, err
}
