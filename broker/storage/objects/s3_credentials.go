package objects

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	lookupTimeout = 20 * time.Second
	lookupPause   = 10 * time.Second // after a failed lookup
)

// errNoCredentials means that a bucket rejected a request that was sent unsigned, because no credentials were found.
var errNoCredentials = errors.New("no credentials for the bucket")

// renewedCredentials is a credentials.Provider that remembers why a lookup failed, and keeps valid credentials if it
// cannot renew them. Without credentials, requests are unsigned, which a bucket may allow.
//
// The lock of credentials.Credentials guards all fields except missing.
type renewedCredentials struct {
	source awsIdentity

	current aws.Credentials
	renewAt time.Time
	missing atomic.Pointer[error] // why requests are unsigned, or nil
}

// IsExpired implements credentials.Provider.
func (c *renewedCredentials) IsExpired() bool { return !time.Now().Before(c.renewAt) }

// Retrieve implements credentials.Provider.
func (c *renewedCredentials) Retrieve() (credentials.Value, error) {
	return c.RetrieveWithCredContext(&credentials.CredContext{})
}

// RetrieveWithCredContext implements credentials.Provider.
func (c *renewedCredentials) RetrieveWithCredContext(request *credentials.CredContext) (credentials.Value, error) {
	caller := cmp.Or(request.Context, context.Background())
	ctx, cancel := context.WithTimeout(caller, lookupTimeout)
	defer cancel()
	found, err := c.source.lookUp(ctx)
	if err == nil {
		c.current, c.renewAt = found, renewalTime(&found, time.Now())
		c.missing.Store(nil)
		return c.value(), nil
	}
	if caller.Err() != nil { // this says nothing about the source, so other requests must not pause
		return credentials.Value{}, context.Cause(caller)
	}
	c.renewAt = time.Now().Add(lookupPause)
	if c.current.HasKeys() && !c.current.Expired() {
		slog.Warn("cannot renew the bucket's credentials; using the current ones until they expire", "err", err)
		return c.value(), nil
	}
	c.missing.Store(&err)
	return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
}

// renewalTime returns when 80% of the credentials' lifetime will have passed. Permanent keys are looked up for every
// request, so that a rotated file takes effect at once.
func renewalTime(c *aws.Credentials, now time.Time) time.Time {
	if !c.CanExpire {
		return now
	}
	return now.Add(c.Expires.Sub(now) / 5 * 4)
}

func (c *renewedCredentials) value() credentials.Value {
	return credentials.Value{AccessKeyID: c.current.AccessKeyID, SecretAccessKey: c.current.SecretAccessKey,
		SessionToken: c.current.SessionToken, SignerType: credentials.SignatureV4}
}
