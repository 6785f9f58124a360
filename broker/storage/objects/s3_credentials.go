package objects

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
)

const (
	lookupTimeout = 20 * time.Second
	lookupPause   = 10 * time.Second // after a failed lookup
)

// errNoCredentials means that a bucket rejected a request that was sent unsigned, because no credentials were found.
var errNoCredentials = errors.New("no credentials for the bucket")

// renewedCredentials remembers why a lookup failed, and keeps valid credentials if it cannot renew them. Without
// credentials, requests are unsigned, which a bucket may allow.
type renewedCredentials struct {
	source awsIdentity

	mu      sync.Mutex // held during a lookup
	current aws.Credentials
	renewAt time.Time

	missing atomic.Pointer[error] // why requests are unsigned, or nil
}

// provider returns the credentials for one request.
func (c *renewedCredentials) provider(ctx context.Context) aws.CredentialsProvider {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !time.Now().Before(c.renewAt) {
		c.renew(ctx)
	}
	if c.missing.Load() != nil || !c.current.HasKeys() {
		return aws.AnonymousCredentials{}
	}
	return credentials.StaticCredentialsProvider{Value: c.current}
}

func (c *renewedCredentials) renew(caller context.Context) {
	ctx, cancel := context.WithTimeout(caller, lookupTimeout)
	defer cancel()
	found, err := c.source.lookUp(ctx)
	if err == nil {
		c.current = found
		c.renewAt = renewalTime(&found, time.Now())
		c.missing.Store(nil)
		return
	}
	if caller.Err() != nil { // this says nothing about the source, so other requests must not pause
		return
	}
	c.renewAt = time.Now().Add(lookupPause)
	if c.current.HasKeys() && !c.current.Expired() {
		slog.Warn("cannot renew the bucket's credentials; using the current ones until they expire", "err", err)
		return
	}
	c.missing.Store(&err)
}

// renewalTime returns when 80% of the credentials' lifetime will have passed. Permanent keys are looked up for every
// request, so that a rotated file takes effect at once.
func renewalTime(c *aws.Credentials, now time.Time) time.Time {
	if !c.CanExpire {
		return now
	}
	return now.Add(c.Expires.Sub(now) / 5 * 4)
}
