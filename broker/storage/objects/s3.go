package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

// S3 configures access to a bucket. Credentials come from the usual AWS sources; see credentialChain.
type S3 struct {
	Bucket, Prefix string
	// Endpoint is the server's URL. It defaults to AWS_ENDPOINT_URL_S3, then AWS_ENDPOINT_URL, then
	// Amazon S3.
	Endpoint string
	// Region is the region that requests are signed for. By default it comes from AWS_REGION, AWS_DEFAULT_REGION, the
	// endpoint's name or the AWS config file.
	Region string
	// Addressing is path (endpoint/bucket), virtual (bucket.endpoint) or auto, which is the default.
	Addressing string
	// Timeout is how long a connection may stall before it times out. The default is one minute.
	Timeout time.Duration
}

type s3Store struct {
	client *minio.Client
	core   minio.Core
	S3
	keys          *renewedCredentials
	vendor        *vendorTransport
	unconditional [writeKinds]atomic.Bool // set if the server does not support the condition
}

const (
	defaultTimeout = time.Minute
	amazonEndpoint = "https://s3.amazonaws.com"
	// Objects larger than partSize are uploaded in parts of this size, each with a checksum.
	partSize     = 16 << 20
	maxAttempts  = 5
	abortTimeout = 2 * time.Second // for deleting the parts of a failed upload
)

// OpenS3 returns a Store for a bucket. It does not contact the server.
func OpenS3(o S3) (Store, error) {
	if o.Bucket == "" {
		return nil, errors.New("missing bucket name: use s3://BUCKET/PREFIX")
	}
	if o.Timeout == 0 {
		o.Timeout = defaultTimeout
	}
	o.Prefix = strings.Trim(o.Prefix, "/")
	o.Endpoint = cmp.Or(o.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), amazonEndpoint)
	at, err := url.Parse(o.Endpoint)
	if err != nil || at.Host == "" || at.Scheme != "http" && at.Scheme != "https" {
		return nil, fmt.Errorf("invalid endpoint %q: must be a URL like https://s3.example.com", o.Endpoint)
	}
	region, lookup, err := o.resolve(at.Hostname())
	if err != nil {
		return nil, err
	}
	transport, err := o.transport(at.Scheme == "https")
	if err != nil {
		return nil, err
	}
	keys := &renewedCredentials{source: awsIdentity{host: at.Hostname(), region: region}}
	vendor := &vendorTransport{next: transport, creds: credentials.New(keys)}
	client, err := minio.New(at.Host, &minio.Options{
		Creds:  vendor.creds,
		Secure: at.Scheme == "https", Region: region, BucketLookup: lookup, MaxRetries: maxAttempts, Transport: vendor,
	})
	if err != nil {
		return nil, err
	}
	return &s3Store{client: client, core: minio.Core{Client: client}, S3: o, keys: keys, vendor: vendor}, nil
}

// transport returns an HTTP transport that times out stalled connections.
func (o *S3) transport(secure bool) (*http.Transport, error) {
	t, err := minio.DefaultTransport(secure)
	if err != nil {
		return nil, err
	}
	dial, timeout := t.DialContext, o.Timeout
	t.ResponseHeaderTimeout = timeout
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &idleTimeoutConn{c, timeout}, nil
	}
	return t, nil
}

// idleTimeoutConn is a connection that fails if it makes no progress for the timeout.
type idleTimeoutConn struct {
	net.Conn
	timeout time.Duration
}

func (c *idleTimeoutConn) Read(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout))
	return c.Conn.Read(b)
}

// Write extends the read deadline too, because a Read may already be waiting for the response.
func (c *idleTimeoutConn) Write(b []byte) (int, error) {
	_ = c.SetDeadline(time.Now().Add(c.timeout))
	return c.Conn.Write(b)
}

// String implements Store.
func (s *s3Store) String() string { return "s3://" + path.Join(s.Bucket, s.Prefix) }

func (s *s3Store) key(name string) string { return path.Join(s.Prefix, name) }

// translateError converts an S3 error to one of this package's errors, or adds context to it.
func (s *s3Store) translateError(name string, err error) error {
	if err == nil {
		return nil
	}
	r := minio.ToErrorResponse(err)
	switch {
	case r.Code == "NoSuchBucket":
		return fmt.Errorf("bucket %s does not exist at %s", s.Bucket, s.Endpoint)
	case r.StatusCode == http.StatusNotFound || r.Code == "NoSuchKey":
		return fmt.Errorf("%s: %w", name, ErrNotFound)
	case r.StatusCode == http.StatusPreconditionFailed:
		return ErrExists
	case r.StatusCode == http.StatusInsufficientStorage || r.Code == "XMinioStorageFull" || r.Code == "QuotaExceeded":
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	denied := r.StatusCode == http.StatusForbidden || r.StatusCode == http.StatusUnauthorized
	if why := s.keys.missing.Load(); denied && why != nil {
		// The cause is not wrapped, so that a missing token file does not look like a missing object.
		err = fmt.Errorf("%w (%w: %v)", err, errNoCredentials, *why)
	}
	return fmt.Errorf("%s at %s: %w", name, s.Endpoint, err)
}

// Put implements Store. The server verifies the upload against its MD5 checksum.
func (s *s3Store) Put(ctx context.Context, name string, r io.Reader, size int64) error {
	if err := s.checkAbsent(ctx, name); err != nil {
		return err
	}
	err := s.upload(ctx, s.key(name), r, size)
	// A conflict means only that another request interfered, which may have failed too.
	if minio.ToErrorResponse(err).StatusCode == http.StatusConflict && errors.Is(s.checkAbsent(ctx, name), ErrExists) {
		return ErrExists
	}
	return s.translateError(name, err)
}

// checkAbsent returns ErrExists if the object exists.
func (s *s3Store) checkAbsent(ctx context.Context, name string) error {
	_, err := s.client.StatObject(ctx, s.Bucket, s.key(name), minio.StatObjectOptions{})
	if err = s.translateError(name, err); errors.Is(err, ErrNotFound) {
		return nil
	}
	return cmp.Or(err, ErrExists)
}

// Get implements Store.
func (s *s3Store) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	if size == 0 {
		return io.NopCloser(bytes.NewReader(nil)), nil
	}
	opts := minio.GetObjectOptions{}
	var err error
	switch {
	case size > 0:
		err = opts.SetRange(from, from+size-1)
	case from > 0:
		err = opts.SetRange(from, 0)
	}
	if err != nil {
		return nil, err
	}
	body, info, _, err := s.core.GetObject(ctx, s.Bucket, s.key(name), opts)
	if err != nil {
		return nil, s.translateError(name, err)
	}
	if size > 0 && info.Size != size {
		return nil, errors.Join(fmt.Errorf("%s: %s returned %d bytes, expected %d", name, s.Endpoint, info.Size,
			size), body.Close())
	}
	return body, nil
}

// List implements Store.
func (s *s3Store) List(ctx context.Context, directory string) ([]Object, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var out []Object
	prefix := s.key(directory) + "/"
	for o := range s.client.ListObjectsIter(ctx, s.Bucket, minio.ListObjectsOptions{Prefix: prefix}) {
		if o.Err != nil {
			return nil, s.translateError(directory, o.Err)
		}
		name := strings.TrimPrefix(o.Key, prefix)
		if name != "" && !strings.HasSuffix(name, "/") {
			out = append(out, Object{name, o.Size})
		}
	}
	return out, context.Cause(ctx)
}

// Delete implements Store.
func (s *s3Store) Delete(ctx context.Context, name string) error {
	err := s.translateError(name, s.client.RemoveObject(ctx, s.Bucket, s.key(name), minio.RemoveObjectOptions{}))
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}
