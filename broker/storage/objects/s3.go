package objects

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// S3 configures access to a bucket. Credentials come from the usual AWS sources; see awsIdentity.
type S3 struct {
	Bucket, Prefix string
	// Endpoint is the server's URL. It defaults to AWS_ENDPOINT_URL_S3, then AWS_ENDPOINT_URL, then
	// Amazon S3.
	Endpoint string
	// Region is the region that requests are signed for. By default it comes from the endpoint's name, AWS_REGION,
	// AWS_DEFAULT_REGION or the AWS config file.
	Region string
	// Addressing is path (endpoint/bucket), virtual (bucket.endpoint) or auto, which is the default.
	Addressing string
	// Timeout is how long a connection may stall before it times out. The default is one minute.
	Timeout time.Duration
}

type s3Store struct {
	S3
	options s3.Options // without the credentials and the region
	keys    *renewedCredentials
	region  atomic.Pointer[string] // nil until it is known

	vendorHeader  atomic.Pointer[string]  // nil unless the server is one of vendors
	unconditional [writeKinds]atomic.Bool // set if the server does not support the condition
}

const (
	defaultTimeout = time.Minute
	defaultRegion  = "us-east-1"
	amazonEndpoint = "https://s3.amazonaws.com"
	// Objects larger than partSize are uploaded in parts of this size, each with a checksum.
	partSize     = 16 << 20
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
	o.Endpoint = at.Scheme + "://" + at.Host // the SDK would put a path before every key
	region, pathStyle, err := o.resolve(at.Hostname())
	if err != nil {
		return nil, err
	}
	s := &s3Store{S3: o, options: o.clientOptions(pathStyle)}
	s.keys = &renewedCredentials{source: awsIdentity{host: at.Hostname(), region: region}}
	if region != "" {
		s.region.Store(&region)
	}
	return s, nil
}

// String implements Store.
func (s *s3Store) String() string { return "s3://" + path.Join(s.Bucket, s.Prefix) }

func (s *s3Store) key(name string) string { return path.Join(s.Prefix, name) }

// translateError converts an S3 error to one of this package's errors, or adds context to it.
func (s *s3Store) translateError(name string, err error) error {
	if err == nil {
		return nil
	}
	status, code := responseOf(err).StatusCode, errorCode(err)
	switch {
	case code == "NoSuchBucket":
		return fmt.Errorf("bucket %s does not exist at %s", s.Bucket, s.Endpoint)
	case status == http.StatusNotFound || code == "NoSuchKey":
		return fmt.Errorf("%s: %w", name, ErrNotFound)
	case status == http.StatusPreconditionFailed:
		return ErrExists
	case status == http.StatusInsufficientStorage || code == "XMinioStorageFull" || code == "QuotaExceeded":
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	denied := status == http.StatusForbidden || status == http.StatusUnauthorized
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
	if responseOf(err).StatusCode == http.StatusConflict && errors.Is(s.checkAbsent(ctx, name), ErrExists) {
		return ErrExists
	}
	return s.translateError(name, err)
}

// checkAbsent returns ErrExists if the object exists.
func (s *s3Store) checkAbsent(ctx context.Context, name string) error {
	_, err := s.client(ctx).HeadObject(ctx, &s3.HeadObjectInput{Bucket: &s.Bucket, Key: new(s.key(name))})
	s.noteVendor(responseOf(err).Header)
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
	request := &s3.GetObjectInput{Bucket: &s.Bucket, Key: new(s.key(name))}
	switch {
	case size > 0:
		request.Range = new(fmt.Sprintf("bytes=%d-%d", from, from+size-1))
	case from > 0:
		request.Range = new(fmt.Sprintf("bytes=%d-", from))
	}
	object, err := s.client(ctx).GetObject(ctx, request)
	if err != nil {
		return nil, s.translateError(name, err)
	}
	if got := aws.ToInt64(object.ContentLength); size > 0 && got != size {
		err := fmt.Errorf("%s: %s returned %d bytes, expected %d", name, s.Endpoint, got, size)
		return nil, errors.Join(err, object.Body.Close())
	}
	return object.Body, nil
}

// List implements Store.
func (s *s3Store) List(ctx context.Context, directory string) ([]Object, error) {
	var out []Object
	prefix := s.key(directory) + "/"
	request := &s3.ListObjectsV2Input{Bucket: &s.Bucket, Prefix: &prefix, Delimiter: new("/")}
	for pages := s3.NewListObjectsV2Paginator(s.client(ctx), request); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, s.translateError(directory, err)
		}
		if aws.ToBool(page.IsTruncated) && !pages.HasMorePages() { // a caller would take the other objects for deleted
			return nil, fmt.Errorf("%s: %s returned an incomplete list without a continuation token", directory, s.Endpoint)
		}
		for _, o := range page.Contents {
			name := strings.TrimPrefix(aws.ToString(o.Key), prefix)
			if name != "" && !strings.HasSuffix(name, "/") {
				out = append(out, Object{name, aws.ToInt64(o.Size)})
			}
		}
	}
	return out, nil
}

// Delete implements Store.
func (s *s3Store) Delete(ctx context.Context, name string) error {
	_, err := s.client(ctx).DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &s.Bucket, Key: new(s.key(name))})
	err = s.translateError(name, err)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}
