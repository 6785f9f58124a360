package server

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"mime"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// The web application's files are held in memory, both plain and compressed.
const (
	maxStaticBytes = 64 << 20
	indexName      = "index.html"
	assets         = "assets/" // files here have a content hash in their names
)

// static serves the built web application.
type static struct{ files map[string]*file }

type file struct {
	name, etag, mediaType string
	plain, zipped         []byte
}

func newStatic(from fs.FS, basePath string) (*static, error) {
	s, total := &static{files: map[string]*file{}}, 0
	err := fs.WalkDir(from, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(from, name)
		if err != nil {
			return err
		}
		if name == indexName {
			data = rebase(data, basePath)
		}
		total += len(data)
		if total > maxStaticBytes {
			return fmt.Errorf("the web application exceeds the limit of %d bytes", maxStaticBytes)
		}
		s.files[name], err = newFile(name, data)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("console: %w", err)
	}
	if s.files[indexName] == nil {
		return nil, fmt.Errorf("console: the web application has no %s", indexName)
	}
	return s, nil
}

// essentialTypes holds the media types that browsers insist on. Package mime asks the system, and on Windows any installed
// program may have registered another.
var essentialTypes = map[string]string{".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".css": "text/css; charset=utf-8", ".svg": "image/svg+xml"}

func newFile(name string, data []byte) (*file, error) {
	sum := sha256.Sum256(data)
	f := &file{name: name, etag: `"` + hex.EncodeToString(sum[:12]) + `"`, plain: data,
		mediaType: cmp.Or(essentialTypes[path.Ext(name)], mime.TypeByExtension(path.Ext(name)))}
	if f.mediaType == "" {
		f.mediaType = "application/octet-stream"
	}
	if !strings.HasPrefix(f.mediaType, "text/") && !strings.Contains(f.mediaType, "javascript") &&
		!strings.Contains(f.mediaType, "svg") && !strings.Contains(f.mediaType, "json") {
		return f, nil
	}
	var b bytes.Buffer
	z, err := gzip.NewWriterLevel(&b, gzip.BestCompression)
	if err != nil {
		return nil, err
	}
	_, err = z.Write(data)
	if err == nil {
		err = z.Close()
	}
	if b.Len() < len(data) {
		f.zipped = b.Bytes()
	}
	return f, err
}

// page serves a static file, or index.html for any other path so that the application can route it.
func (s *Server) page(c echo.Context) error {
	name := strings.TrimPrefix(path.Clean("/"+c.Request().URL.Path), "/")
	if s.static == nil {
		return problem.NotFound("no such page", name)
	}
	f := s.static.files[name]
	switch {
	case f != nil:
	case strings.HasPrefix(name, assets):
		return problem.NotFound("no such file", name) // serving HTML in place of a script would hide the error
	default:
		f = s.static.files[indexName]
	}
	f.serve(c)
	return nil
}

func (f *file) serve(c echo.Context) {
	h := c.Response().Header()
	h.Set("Content-Type", f.mediaType)
	h.Set("Vary", "Accept-Encoding")
	h.Set("ETag", f.etag)
	h.Set("Cache-Control", "no-cache")
	if strings.HasPrefix(f.name, assets) {
		h.Set("Cache-Control", "public, max-age=31536000, immutable")
	}
	body := f.plain
	if f.zipped != nil && call.AcceptsGzip(c.Request()) {
		h.Set("Content-Encoding", "gzip")
		h.Set("ETag", strings.TrimSuffix(f.etag, `"`)+`-gz"`)
		body = f.zipped
	}
	http.ServeContent(c.Response(), c.Request(), f.name, time.Time{}, bytes.NewReader(body))
}
