package call

import (
	"github.com/contrailmq/contrail/diagnostics/applications"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// Applications returns the applications that the user sees. The result may be nil, which is an empty directory.
func (c *Call) Applications() *applications.Directory {
	switch {
	case c.ApplicationSource == nil:
		return nil
	case c.Team != nil:
		return c.Team.Applications()
	}
	return c.ApplicationSource.Directory()
}

// FindApplication returns an application that the user sees, or a problem.
func (c *Call) FindApplication(name string) (*applications.Application, error) {
	if a := c.Applications().Find(name); a != nil {
		return a, nil
	}
	return nil, problem.NotFound("no such application", name)
}
