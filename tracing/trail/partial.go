package trail

import "context"

type partialKey struct{}

// AllowPartial returns a context in which Search and Lifecycle leave out the shards of the store that are
// unreachable, instead of failing. Such a result has a GapShardDown and a Reason, which the caller must show. Code that
// acts on a result, as an alert or a replay does, should not use it.
func AllowPartial(ctx context.Context) context.Context {
	return context.WithValue(ctx, partialKey{}, true)
}

// PartialAllowed reports whether ctx comes from AllowPartial.
func PartialAllowed(ctx context.Context) bool { return ctx.Value(partialKey{}) != nil }

// PartialReason returns the reason of c's GapShardDown, or "" if it has none.
func (c *Coverage) PartialReason() string {
	for i := range c.Gaps {
		if c.Gaps[i].Code == GapShardDown {
			return c.Gaps[i].Reason
		}
	}
	return ""
}
