package objects

import (
	"log/slog"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// A writeKind is a request that can carry the condition that its object does not exist. A server may support the condition
// for only some of them.
type writeKind int

const (
	putObject writeKind = iota
	startUpload
	completeUpload
	writeKinds
)

// A requestOption changes one request to the bucket.
type requestOption = func(*s3.Options)

// ifAbsent calls write with the condition that the object does not exist. If the server does not support the condition, it
// calls write again without it, and leaves it out from then on.
func (s *s3Store) ifAbsent(kind writeKind, write func(...requestOption) error) error {
	vendorHeader := s.vendorHeader.Load()
	if s.unconditional[putObject].Load() || s.unconditional[kind].Load() || kind == startUpload && vendorHeader == nil {
		return write()
	}
	condition := smithyhttp.SetHeaderValue("If-None-Match", "*")
	if vendorHeader != nil {
		condition = smithyhttp.SetHeaderValue(*vendorHeader, "true")
	}
	rejection := write(s3.WithAPIOptions(condition))
	if !mayRejectCondition(rejection) {
		return rejection
	}
	err := write()
	if err == nil && !s.unconditional[kind].Swap(true) {
		slog.Warn("the S3 server does not implement conditional writes, so nothing prevents another cluster that uses the "+
			"same prefix from overwriting objects", "bucket", s.Bucket, "prefix", s.Prefix, "multipart", kind != putObject, "err", rejection)
	}
	return err
}

// mayRejectCondition reports whether err is a response that servers give to a header that they do not support.
func mayRejectCondition(err error) bool {
	code := errorCode(err)
	return responseOf(err).StatusCode == http.StatusNotImplemented || code == "NotImplemented" ||
		code == "InvalidArgument" || code == "SignatureDoesNotMatch"
}

// vendors lists the servers that have a header of their own in place of If-None-Match. They respond with status 409 if the
// object exists, and ignore the header in a bucket with versioning.
var vendors = []struct{ server, requestID, forbid string }{
	{"AliyunOSS", "X-Oss-Request-Id", "X-Oss-Forbid-Overwrite"},
	{"tencent-cos", "X-Cos-Request-Id", "X-Cos-Forbid-Overwrite"},
}

// noteVendor recognizes a vendor by the header of a response, so that private endpoints work too. Every upload is preceded
// by a lookup, which provides such a response.
func (s *s3Store) noteVendor(header http.Header) {
	for i, v := range vendors {
		if strings.EqualFold(header.Get("Server"), v.server) || header.Get(v.requestID) != "" {
			s.vendorHeader.Store(&vendors[i].forbid)
		}
	}
}
