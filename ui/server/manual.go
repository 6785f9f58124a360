package server

import (
	"io/fs"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/ui/server/manual"
	"github.com/contrailmq/contrail/ui/server/problem"
)

const (
	manualPath  = "/docs"
	manualIndex = "README"
)

// routeManual serves the manual. A page is rendered when it is first requested, and its URL may end in .md.
func (s *Server) routeManual(e *echo.Echo) error {
	if s.o.Manual == nil {
		return nil
	}
	files := map[string]func() (*file, error){}
	e.Any(manualPath+"*", func(c echo.Context) error {
		requested := c.Request().URL.Path
		name := path.Clean(strings.TrimSuffix(requested, ".md"))
		load := files[name]
		index := files[name+"/"+manualIndex]
		switch slash := strings.HasSuffix(requested, "/"); { // relative links depend on the trailing slash
		case index != nil && slash:
			load = index
		case index != nil:
			return c.Redirect(http.StatusFound, path.Base(name)+"/")
		case load == nil:
			return problem.NotFound("the manual has no such page", requested)
		case slash:
			return c.Redirect(http.StatusFound, "../"+path.Base(name))
		}
		f, err := load()
		if err == nil {
			f.serve(c)
		}
		return err
	})
	return fs.WalkDir(s.o.Manual, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			files[path.Join(manualPath, strings.TrimSuffix(name, ".md"))] = sync.OnceValues(func() (*file, error) {
				return manualFile(s.o.Manual, name)
			})
		}
		return err
	})
}

func manualFile(from fs.FS, name string) (*file, error) {
	data, err := fs.ReadFile(from, name)
	if err == nil && path.Ext(name) == ".md" {
		data, err = manual.Render(name, data)
		name += ".html"
	}
	if err != nil {
		return nil, err
	}
	return newFile(name, data)
}
