package call

import (
	"context"

	"github.com/contrailmq/contrail/diagnostics/applications"
)

// ApplicationSource provides the cluster's applications.
type ApplicationSource interface {
	// Directory returns the latest result, which may be nil.
	Directory() *applications.Directory
	// Refresh is like Directory, but first takes the stored declarations into account.
	Refresh(context.Context) *applications.Directory
}

// Applications returns the applications that the user sees. The result may be nil, which is an empty directory.
func (c *Call) Applications() *applications.Directory {
	switch {
	case c.ApplicationSource == nil:
		return nil
	case c.Team != nil:
		return c.Team.applications()
	}
	return c.ApplicationSource.Directory()
}

// ApplicationPath is the path parameter of an application.
type ApplicationPath struct {
	Application string `path:"application" resource:"application" doc:"Application name."`
}

// FindApplication returns an application that the user sees, or a problem.
func (c *Call) FindApplication(name string) (*applications.Application, error) {
	if a := c.Applications().Find(name); a != nil {
		return a, nil
	}
	return nil, NotFound("no such application", name)
}
