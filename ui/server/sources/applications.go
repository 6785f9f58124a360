package sources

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

// ApplicationPath is the path parameter of an application.
type ApplicationPath struct {
	Application string `path:"application" resource:"application" doc:"Application name."`
}
