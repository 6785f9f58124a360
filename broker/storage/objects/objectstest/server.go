// Package objectstest provides a fake S3 server for tests. It implements the subset of the API that
// package objects uses, and supports fault injection.
package objectstest

import (
	"bufio"
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// Server is a fake S3 server with a single bucket, "backups".
type Server struct {
	URL string

	mu      sync.Mutex
	fault   Fault
	objects map[string][]byte
	parts   map[string]map[int][]byte
}

// Fault intercepts a request. It may modify the request, or write a response and return true.
type Fault func(w http.ResponseWriter, r *http.Request) (handled bool)

// SetFault sets the Fault for subsequent requests.
func (s *Server) SetFault(f Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
}

// Bucket is the name of the server's only bucket.
const Bucket = "backups"

// New starts a server on loopback for the duration of the test, and points the AWS environment
// variables at it.
func New(t *testing.T) *Server {
	t.Helper()
	s := &Server{objects: map[string][]byte{}, parts: map[string]map[int][]byte{}}
	h := httptest.NewServer(s)
	t.Cleanup(h.Close)
	s.URL = h.URL
	for k, v := range map[string]string{"AWS_ENDPOINT_URL_S3": h.URL, "AWS_ACCESS_KEY_ID": "test",
		"AWS_SECRET_ACCESS_KEY": "not a secret", "AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true", "HOME": t.TempDir()} {
		t.Setenv(k, v)
	}
	return s
}

// Names returns the names of all objects, sorted.
func (s *Server) Names() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// Change replaces an object's contents with the result of f.
func (s *Server) Change(name string, f func([]byte) []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.objects[name] = f(bytes.Clone(s.objects[name]))
}

type failure struct {
	status int
	code   string
}

func (f failure) Error() string { return f.code }

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	fault := s.fault
	s.mu.Unlock()
	if fault != nil && fault(w, r) {
		return
	}
	err := s.serve(w, r)
	f := failure{http.StatusBadRequest, "InvalidRequest"}
	if err == nil {
		return
	}
	errors.As(err, &f)
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(f.status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%s</Message></Error>", f.code, err)
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) error {
	bucket, name, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	q := r.URL.Query()
	if bucket != Bucket {
		return failure{http.StatusNotFound, "NoSuchBucket"}
	}
	var body []byte
	if r.Method == http.MethodPut || r.Method == http.MethodPost {
		var err error
		body, err = payload(r)
		if err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, exists := s.objects[name]
	switch {
	case exists && r.Header.Get("If-None-Match") == "*":
		return failure{http.StatusPreconditionFailed, "PreconditionFailed"}
	case r.Method == http.MethodDelete && q.Has("uploadId"):
		clear(s.parts[q.Get("uploadId")])
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPost && q.Has("uploads"):
		id := strconv.Itoa(len(s.parts) + 1)
		s.parts[id] = map[int][]byte{}
		return writeXML(w, "InitiateMultipartUploadResult", map[string]string{"Bucket": bucket, "Key": name,
			"UploadId": id})
	case r.Method == http.MethodPut && q.Has("partNumber"):
		n, _ := strconv.Atoi(q.Get("partNumber"))
		s.parts[q.Get("uploadId")][n] = body
		w.Header().Set("ETag", etag(body))
	case r.Method == http.MethodPost && q.Has("uploadId"):
		parts := s.parts[q.Get("uploadId")]
		var whole []byte
		for _, n := range slices.Sorted(maps.Keys(parts)) {
			whole = append(whole, parts[n]...)
		}
		s.objects[name] = whole
		return writeXML(w, "CompleteMultipartUploadResult", map[string]string{"Bucket": bucket, "Key": name,
			"ETag": etag(whole)})
	case r.Method == http.MethodPut:
		s.objects[name] = body
		w.Header().Set("ETag", etag(body))
	case r.Method == http.MethodDelete:
		delete(s.objects, name)
		w.WriteHeader(http.StatusNoContent)
	case name == "":
		return s.list(w, q.Get("prefix"))
	default:
		return s.get(w, r, name)
	}
	return nil
}

func etag(b []byte) string { return fmt.Sprintf("%q", fmt.Sprintf("%x", md5.Sum(b))) }

func writeXML(w http.ResponseWriter, name string, fields map[string]string) error {
	w.Header().Set("Content-Type", "application/xml")
	fmt.Fprintf(w, "<%s>", name)
	for k, v := range fields {
		fmt.Fprintf(w, "<%s>", k)
		_ = xml.EscapeText(w, []byte(v))
		fmt.Fprintf(w, "</%s>", k)
	}
	_, err := fmt.Fprintf(w, "</%s>", name)
	return err
}

func (s *Server) get(w http.ResponseWriter, r *http.Request, name string) error {
	b, ok := s.objects[name]
	if !ok {
		return failure{http.StatusNotFound, "NoSuchKey"}
	}
	w.Header().Set("ETag", etag(b))
	w.Header().Set("Last-Modified", "Thu, 24 Dec 2026 08:00:00 GMT")
	status := http.StatusOK
	if from, to, ok := strings.Cut(strings.TrimPrefix(r.Header.Get("Range"), "bytes="), "-"); ok {
		begin, _ := strconv.Atoi(from)
		end, err := strconv.Atoi(to)
		if err != nil || end >= len(b) {
			end = len(b) - 1
		}
		if begin > end {
			return failure{http.StatusRequestedRangeNotSatisfiable, "InvalidRange"}
		}
		b, status = b[begin:end+1], http.StatusPartialContent
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	w.WriteHeader(status)
	if r.Method == http.MethodGet {
		_, _ = w.Write(b)
	}
	return nil
}

func (s *Server) list(w http.ResponseWriter, prefix string) error {
	w.Header().Set("Content-Type", "application/xml")
	fmt.Fprintf(w, "<ListBucketResult><Name>%s</Name><IsTruncated>false</IsTruncated>", Bucket)
	for _, n := range slices.Sorted(maps.Keys(s.objects)) {
		if rest, ok := strings.CutPrefix(n, prefix); ok && !strings.Contains(rest, "/") {
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", n, len(s.objects[n]))
		}
	}
	_, err := fmt.Fprint(w, "</ListBucketResult>")
	return err
}

// payload reads the request body, decodes signed chunks if they are used, and verifies the MD5 checksum.
func payload(r *http.Request) ([]byte, error) {
	b, err := io.ReadAll(r.Body)
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(r.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		b, err = unchunk(b)
	}
	if err != nil {
		return nil, err
	}
	want, _ := base64.StdEncoding.DecodeString(r.Header.Get("Content-Md5"))
	if got := md5.Sum(b); len(want) > 0 && !bytes.Equal(got[:], want) {
		return nil, failure{http.StatusBadRequest, "BadDigest"}
	}
	return b, nil
}

// unchunk decodes a body of chunks in the form "LENGTH;chunk-signature=...\r\nBYTES\r\n". A length
// of 0 ends the body.
func unchunk(b []byte) (out []byte, err error) {
	in := bufio.NewReader(bytes.NewReader(b))
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return nil, err
		}
		length, _, _ := strings.Cut(strings.TrimSpace(line), ";")
		size, err := hex.DecodeString(fmt.Sprintf("%08s", length))
		if err != nil {
			return nil, err
		}
		n := int(size[0])<<24 | int(size[1])<<16 | int(size[2])<<8 | int(size[3])
		if n == 0 {
			return out, nil
		}
		chunk := make([]byte, n+2)
		_, err = io.ReadFull(in, chunk)
		if err != nil {
			return nil, err
		}
		out = append(out, chunk[:n]...)
	}
}
