package call

import (
	"context"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/registry"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/server/cached"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/notrail"
	"github.com/contrailmq/contrail/ui/server/sources"
	"github.com/contrailmq/contrail/ui/server/teams"
)

// A Call is one request for an operation. Its Options hold the sources as the user may see them: restricted for a
// team user, and masked. Its Ctx does the same for trail queries.
type Call struct {
	sources.Options
	*Shared
	Store      *fromlog.MessageStore
	Trail      trail.Reader // set by OpenTrail
	TrailScope trail.Scope
	Ctx        context.Context
	Request    *http.Request
	Echo       echo.Context
	User       *sources.User    // nil if the request needs no sign-in
	Team       *teams.TeamScope // nil unless the user is a team user
	Rules      *registry.State  // as of the start of the request, before its restriction and masking were applied
	Locale     catalog.Locale
	job        job
	cleanup    []func()
	idAudit    idAudit

	outOfMemory atomic.Bool // set by withinMemory
}

// RestrictToTeam restricts the call's sources, its trail queries and message contents to a team user's rights.
func (c *Call) RestrictToTeam() {
	c.Team = teams.Restrict(&c.Options, c.User, sources.AddrOf(c.Request))
	c.Ctx = context.WithValue(c.Team.In(c.Ctx), masked.ReadableKey{}, c.Team.MayRead)
	c.TrailScope.Names = c.Team.Restriction
}

// OpenTrail sets c.Trail, once RestrictToTeam and ApplyMasking have narrowed its scope. A handler cannot open it with another.
func (c *Call) OpenTrail() {
	c.Trail = c.ReadTrail(c.TrailScope)
	c.ReadTrail = nil
}

// TrailOff reports whether the node keeps no trail.
func (c *Call) TrailOff() bool {
	_, off := c.Trail.(notrail.NoTrail)
	return off
}

// atEnd runs f after the response has been written.
func (c *Call) atEnd(f func()) { c.cleanup = append(c.cleanup, f) }

// End releases the call's resources.
func (c *Call) End() { c.endAfter(0) }

// endAfter releases all but the first n of the call's resources.
func (c *Call) endAfter(n int) {
	for _, f := range slices.Backward(c.cleanup[n:]) {
		f()
	}
	c.cleanup = c.cleanup[:n]
}

// AllowWriting moves the write deadline, so that the handler has time for more work and the client for reading its result.
func (c *Call) AllowWriting(work time.Duration) {
	_ = http.NewResponseController(c.Echo.Response()).SetWriteDeadline(time.Now().Add(work + WriteTimeout))
}

// BasePathKey is the context key of Options.BasePath.
type BasePathKey struct{}

// BasePathOf returns Options.BasePath, which must start each URL that a response gives to the browser.
func BasePathOf(r *http.Request) string {
	base, _ := r.Context().Value(BasePathKey{}).(string)
	return base
}

// Limits that apply to every request.
const (
	StreamTimeout = 2 * time.Minute  // for streamed searches and exports
	WriteTimeout  = 30 * time.Second // for a client to read a response, or the next part of a stream
	MaxQueryBytes = 44 << 10         // fits a long key in which every byte is percent-encoded
	MaxPathBytes  = 40 << 10
)

// Shared is the state that all calls share.
type Shared struct {
	Sampler   *live
	Events    *cached.EventCaches
	Responses SharedResponses
	Masks     masked.Cache
	Polled    cached.Consumers
	Schemas   *bodies.Schemas
	Tasks     *cached.TaskGroup

	TopicRates, GroupRates cached.Meter

	Requests, LiveStreams, Queries, HeavyQueries, LongJobs, BodySearches, Waits *slots
}
