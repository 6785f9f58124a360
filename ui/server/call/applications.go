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
