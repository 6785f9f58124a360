package objects

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
)

const (
	maxAttempts = 5
	maxBackoff  = time.Second
)

// clientOptions returns the options that all requests to a bucket share.
func (o *S3) clientOptions(pathStyle bool) s3.Options {
	options := s3.Options{
		UsePathStyle: pathStyle,
		HTTPClient:   httpClient(o.Timeout),
		Retryer: retry.NewStandard(func(r *retry.StandardOptions) {
			r.MaxAttempts = maxAttempts
			r.MaxBackoff = maxBackoff
		}),
		// Other vendors' stores reject the chunked bodies that carry the SDK's own checksums, so uploads have an MD5 sum.
		RequestChecksumCalculation:   aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation:   aws.ResponseChecksumValidationWhenRequired,
		ContinueHeaderThresholdBytes: -1,
		APIOptions:                   []func(*middleware.Stack) error{omitAcceptEncoding},
	}
	if o.Endpoint == amazonEndpoint { // the SDK chooses a host in the bucket's region, which must work over IPv6 too
		options.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
	} else {
		options.BaseEndpoint = &o.Endpoint
	}
	return options
}

// omitAcceptEncoding removes a header that the SDK would sign. Google Cloud Storage and some proxies rewrite it, which
// would invalidate the signature.
func omitAcceptEncoding(stack *middleware.Stack) error {
	_, err := stack.Finalize.Remove("DisableAcceptEncodingGzip")
	return err
}

// client returns a client for one request, with the current credentials.
func (s *s3Store) client(ctx context.Context) *s3.Client {
	options := s.options.Copy()
	options.Credentials = s.keys.provider(ctx)
	options.Region = s.bucketRegion(ctx, options)
	return s3.New(options)
}

// bucketRegion returns the configured region. Without one, it asks Amazon, which names a bucket's region even in a
// redirect or a denial.
func (s *s3Store) bucketRegion(ctx context.Context, options s3.Options) string {
	if known := s.region.Load(); known != nil {
		return *known
	}
	options.Region = defaultRegion
	bucket, err := s3.New(options).HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &s.Bucket})
	region := responseOf(err).Header.Get("X-Amz-Bucket-Region")
	if err == nil {
		region = aws.ToString(bucket.BucketRegion)
	}
	if region == "" { // the caller's request fails too, and reports the cause
		return defaultRegion
	}
	s.region.Store(&region)
	return region
}

// responseOf returns the HTTP response that caused err, or an empty one.
func responseOf(err error) *http.Response {
	if failed, ok := errors.AsType[*awshttp.ResponseError](err); ok && failed.Response.Response != nil {
		return failed.Response.Response
	}
	return &http.Response{}
}

// errorCode returns the S3 error code in err, such as NoSuchBucket, or "".
func errorCode(err error) string {
	if rejected, ok := errors.AsType[smithy.APIError](err); ok {
		return rejected.ErrorCode()
	}
	return ""
}

// httpClient returns a client that times out stalled connections.
func httpClient(timeout time.Duration) s3.HTTPClient {
	return awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.ResponseHeaderTimeout = timeout
		t.DisableCompression = true // an object must arrive as it is stored
		t.ForceAttemptHTTP2 = false // a stalled request could hide behind the others on its connection
		dial := t.DialContext
		t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &idleTimeoutConn{c, timeout}, nil
		}
	}).Freeze()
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
