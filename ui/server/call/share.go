package call

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/server/sources"
)

const (
	// MaxSharedAge limits the age of a response that is given to a second request, counted from the start of the first.
	MaxSharedAge = 5 * time.Second
	// Beyond these limits, each request computes its own response.
	maxSharedResponses = 256
	maxSharedBytes     = 16 << 20
)

// A responseKey holds everything besides time that a response depends on.
type responseKey struct {
	url, locale, rights string
	rules               uint64 // the version of the registry, which has the teams and masking rules
}

type sharedResponse struct {
	began time.Time
	done  chan struct{}
	body  []byte // set before done is closed; nil if it cannot be shared
}

// SharedResponses lets the viewers of a page share the responses that are expensive to compute.
type SharedResponses struct {
	mu  sync.Mutex
	all map[responseKey]*sharedResponse
}

// Clear discards all responses, so that a user sees the effect of a change.
func (s *SharedResponses) Clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.all = nil
}

// join returns a response whose request started less than maxAge ago. If there is none, the caller must compute
// the result and call finish.
func (s *SharedResponses) join(key responseKey, maxAge time.Duration) (r *sharedResponse, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.all, func(_ responseKey, r *sharedResponse) bool {
		return time.Since(r.began) >= MaxSharedAge
	})
	if r = s.all[key]; r != nil && time.Since(r.began) < maxAge {
		return r, true
	}
	r = (&sharedResponse{began: time.Now(), done: make(chan struct{})})
	if s.all == nil {
		s.all = map[responseKey]*sharedResponse{}
	}
	if len(s.all) < maxSharedResponses {
		s.all[key] = r
	}
	return r, false
}

func (s *SharedResponses) finish(key responseKey, r *sharedResponse, body []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer close(r.done)
	r.body = body
	size := 0
	for _, other := range s.all {
		size += len(other.body)
	}
	if s.all[key] == r && (body == nil || size > maxSharedBytes) {
		delete(s.all, key)
	}
}

// Share calls compute, unless the request accepts a recent response with Cache-Control: max-age, and a user with the same
// rights has made the same request.
func (c *Call) Share(compute func() ([]byte, error)) ([]byte, error) {
	var seconds uint16
	_, _ = fmt.Sscanf(c.Request.Header.Get("Cache-Control"), "max-age=%d", &seconds)
	if seconds == 0 || c.Rules.Err() != nil {
		return compute()
	}
	h := c.Request.Header
	key := responseKey{url: c.Request.URL.RequestURI(), rules: c.Rules.Version,
		locale: h.Get(api.LanguageHeader) + " " + h.Get(api.ZoneHeader) + " " + h.Get(api.TodayHeader)}
	if u := c.User; u != nil && (!u.Super || u.Restricted) { // policies can depend on the address
		key.rights = fmt.Sprintf("%#v %v", *u, sources.AddrOf(c.Request))
	}
	r, found := c.Responses.join(key, time.Duration(seconds)*time.Second)
	if found {
		select {
		case <-r.done:
		case <-c.Ctx.Done():
			return nil, c.Ctx.Err()
		}
		if r.body == nil {
			return compute()
		}
		return r.body, nil
	}
	var shared []byte
	defer func() { c.Responses.finish(key, r, shared) }()
	body, err := compute()
	if err == nil && c.Ctx.Err() == nil { // a canceled request may return a partial result
		shared = body
	}
	return body, err
}
