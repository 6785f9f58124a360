package core

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/contrailmq/contrail/broker/service/sql92"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Filter is a compiled subscription expression. A tag filter first compares the tag hashes in the
// queue index. Hashes can collide, so the tags themselves must also be compared: the Java and Go
// remoting clients do that on their side, and the broker does it for other clients. An SQL92 filter
// is evaluated on the message's properties. The zero Filter matches all messages.
type Filter struct {
	hashes map[int32]struct{}
	tags   map[string]struct{}
	sql    *sql92.Filter
}

// Expression types (org.apache.rocketmq.common.filter.ExpressionType).
const (
	ExpressionTag = "TAG"
	ExpressionSQL = "SQL92"
)

const (
	maxExpressionBytes = 64 << 10 // length of a tag expression
	maxCachedFilters   = 10_000   // cached tag filters
	maxCachedTagBytes  = 1 << 10  // longest tag expression that is cached
	maxCachedSQLBytes  = 1 << 20  // total length of the cached SQL92 expressions
)

const parseFailed = "parse the consumer's subscription failed: "

// matches reports whether a tag hash passes the filter. It is always true for an SQL92 filter.
func (f *Filter) matches(tagHash int32) bool {
	if f.hashes == nil {
		return true
	}
	_, ok := f.hashes[tagHash]
	return ok
}

// RejectsHash reports whether the filter is known to reject every message with this tag hash.
func (f *Filter) RejectsHash(tagHash int32) bool { return !f.matches(tagHash) }

// Tags returns the expression of a tag filter, with its tags in order.
func (f *Filter) Tags() string { return strings.Join(slices.Sorted(maps.Keys(f.tags)), " || ") }

// SameTags reports whether both are tag filters, and select the same tags. Either may be nil.
func (f *Filter) SameTags(other *Filter) bool {
	return f != nil && other != nil && f.tags != nil && (f == other || maps.Equal(f.tags, other.tags))
}

// tagged reports whether the message's tag passes the filter, comparing the tag itself and not its hash.
func (f *Filter) tagged(v message.View) bool {
	if f.tags == nil {
		return true
	}
	_, ok := f.tags[string(message.Property(v.Properties(), message.PropTags))]
	return ok
}

// Match reports whether a message matches the filter.
func (f *Filter) Match(v message.View) bool {
	if f.sql == nil {
		return f.tagged(v)
	}
	scratch := scratches.Get().(*sql92.Scratch)
	defer scratches.Put(scratch)
	return f.sql.Match(v.Properties(), scratch)
}

// All reports whether the filter matches every message.
func (f *Filter) All() bool { return f.tags == nil && f.sql == nil }

// Filters is a cache of compiled filters. The zero value is ready to use.
type Filters struct {
	tags  sync.Map // expression → *Filter
	count atomic.Int64
	sql   sqlFilters
}

// Of returns the filter for an expression of the given type, compiling it if it is not cached.
func (s *Filters) Of(kind, expression string) (*Filter, *Error) {
	switch kind {
	case "", ExpressionTag:
		return s.ofTags(expression)
	case ExpressionSQL:
		return s.sql.of(expression)
	}
	return nil, Reject(CodeSystemError, "The broker does not support consumer to filter message by %.100s", kind)
}

func (s *Filters) ofTags(expression string) (*Filter, *Error) {
	if f, ok := s.tags.Load(expression); ok {
		return f.(*Filter), nil
	}
	if len(expression) > maxExpressionBytes {
		return nil, Reject(CodeSubscriptionParseFailed, parseFailed+"it has %d bytes, the limit is %d", len(expression),
			maxExpressionBytes)
	}
	f := parseTags(expression)
	if len(expression) > maxCachedTagBytes {
		return f, nil
	}
	if s.count.Add(1) > maxCachedFilters {
		s.tags.Clear()
		s.count.Store(1)
	}
	s.tags.Store(expression, f)
	return f, nil
}

// parseTags parses an expression of the form "a || b". An empty expression or "*" matches all
// messages (org.apache.rocketmq.remoting.protocol.filter.FilterAPI).
func parseTags(expression string) *Filter {
	if e := strings.TrimSpace(expression); e == "" || e == "*" {
		return &Filter{}
	}
	f := &Filter{hashes: map[int32]struct{}{}, tags: map[string]struct{}{}}
	for tag := range strings.SplitSeq(expression, "||") {
		tag = strings.TrimSpace(tag)
		if tag != "" {
			f.hashes[message.TagHash([]byte(tag))] = struct{}{}
			f.tags[tag] = struct{}{}
		}
	}
	return f
}

// sqlFilters caches compiled SQL92 expressions. The cache is cleared when it is full. The zero
// value is ready to use.
type sqlFilters struct {
	mu    sync.RWMutex
	by    map[string]*Filter
	bytes int // total length of the keys of by
}

// of returns the filter for an expression, compiling it if it is not cached. The error text gives
// the position of a syntax error.
func (c *sqlFilters) of(expression string) (*Filter, *Error) {
	c.mu.RLock()
	f := c.by[expression]
	c.mu.RUnlock()
	if f != nil {
		return f, nil
	}
	compiled, err := sql92.Compile(expression)
	if err != nil {
		return nil, &Error{Code: CodeSubscriptionParseFailed, Text: parseFailed + err.Error(), Cause: err}
	}
	f = &Filter{sql: compiled}
	c.keep(expression, f)
	return f, nil
}

func (c *sqlFilters) keep(expression string, f *Filter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.by[expression] != nil {
		return
	}
	if c.by == nil || c.bytes+len(expression) > maxCachedSQLBytes {
		c.by, c.bytes = map[string]*Filter{}, 0
	}
	c.by[strings.Clone(expression)] = f
	c.bytes += len(expression)
}
