package transport

import pb "go.etcd.io/raft/v3/raftpb"

// item is a queued raft message or peer message.
type item struct {
	group string
	m     *pb.Message // nil for a peer message
	kind  uint8
	body  []byte
	size  int // frame size, in bytes
}

// lane is a bounded queue. Items count toward its limits until they are released, even after they
// have been taken.
type lane struct {
	items           []item
	first           int
	bytes, messages int
	maxBytes        int
	maxMessages     int
}

// push adds an item and reports whether it fit. An empty lane accepts an item of any size.
func (l *lane) push(it item) bool {
	if l.messages > 0 && (l.bytes+it.size > l.maxBytes || l.messages >= l.maxMessages) {
		return false
	}
	if len(l.items) == cap(l.items) && l.first > len(l.items)/2 {
		n := copy(l.items, l.items[l.first:])
		clear(l.items[n:])
		l.items, l.first = l.items[:n], 0
	}
	l.items = append(l.items, it)
	l.bytes += it.size
	l.messages++
	return true
}

// take moves the oldest items to dst until their total size is at least size bytes or none are left, and returns dst.
func (l *lane) take(dst []item, size int) []item {
	for n := 0; l.first < len(l.items) && n < size; l.first++ {
		it := l.items[l.first]
		n += it.size
		dst = append(dst, it)
		l.items[l.first] = item{}
	}
	if l.first == len(l.items) {
		l.items, l.first = l.items[:0], 0
	}
	return dst
}

// release frees the capacity used by items that were taken.
func (l *lane) release(items []item) {
	for i := range items {
		l.bytes -= items[i].size
	}
	l.messages -= len(items)
}

// drop discards all items, including those taken but not released, and returns their number.
func (l *lane) drop() int {
	n := l.messages
	l.items, l.first, l.bytes, l.messages = nil, 0, 0, 0
	return n
}
