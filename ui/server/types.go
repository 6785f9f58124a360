package server

import (
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/consumption"
)

// The names that a program needs to provide the sources in Options.
type (
	Access   = call.Access
	Alerts   = call.Alerts
	Attempt  = call.Attempt
	Broker   = call.Broker
	Cluster  = call.Cluster
	Definer  = call.Definer
	Identity = call.Identity
	Operator = call.Operator
	Options  = call.Options
	People   = call.People
	Provider = call.Provider
	Registry = call.Registry
	Reports  = call.Reports
	Rights   = call.Rights
	User     = call.User
)

const (
	MediaFile   = call.MediaFile
	MediaJSON   = call.MediaJSON
	MediaLines  = call.MediaLines
	RightCreate = call.RightCreate
	RightDelete = call.RightDelete
	RightList   = call.RightList
	RightRead   = call.RightRead
	RightSend   = call.RightSend
	RightUpdate = call.RightUpdate
)

var (
	ErrNoAccess      = call.ErrNoAccess
	ErrNoReport      = call.ErrNoReport
	ErrProviderDown  = call.ErrProviderDown
	ErrTooManyGroups = call.ErrTooManyGroups
	ParseRunningInfo = consumption.ParseRunningInfo
)

// ErrUsersNotLoaded is for implementations of People.
var ErrUsersNotLoaded = call.ErrUsersNotLoaded
