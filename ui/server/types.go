package server

import (
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
	"github.com/contrailmq/contrail/ui/server/sources"
)

// The names that a program needs to provide the sources in Options.
type (
	Access   = sources.Access
	Alerts   = sources.Alerts
	Attempt  = sources.Attempt
	Broker   = sources.Broker
	Cluster  = sources.Cluster
	Definer  = sources.Definer
	Identity = sources.Identity
	Operator = sources.Operator
	Options  = sources.Options
	People   = sources.People
	Provider = sources.Provider
	Registry = sources.Registry
	Reports  = sources.Reports
	Rights   = sources.Rights
	User     = sources.User
)

const (
	MediaFile   = call.MediaFile
	MediaJSON   = call.MediaJSON
	MediaLines  = call.MediaLines
	RightCreate = sources.RightCreate
	RightDelete = sources.RightDelete
	RightList   = sources.RightList
	RightRead   = sources.RightRead
	RightSend   = sources.RightSend
	RightUpdate = sources.RightUpdate
)

var (
	ErrNoAccess      = sources.ErrNoAccess
	ErrNoReport      = sources.ErrNoReport
	ErrProviderDown  = sources.ErrProviderDown
	ErrTooManyGroups = sources.ErrTooManyGroups
	ParseRunningInfo = consumption.ParseRunningInfo
)

// ErrUsersNotLoaded is for implementations of People.
var ErrUsersNotLoaded = sources.ErrUsersNotLoaded
