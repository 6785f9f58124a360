package api

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// The requests and responses of a migration from Apache RocketMQ.
type (
	Migration      = inspect.Migration
	MigrationTopic = inspect.MigrationTopic
	MigrationStep  = inspect.MigrationStep
	MigrationPlan  = inspect.MigrationPlan
	MigrationNote  = inspect.MigrationNote
)

// MigrationTexts has the templates of a MigrationNote.
const MigrationTexts = catalog.Section("migration")

// MigrationHeader is set in API responses during a migration, when they cover only Contrail's share of the traffic.
const MigrationHeader = "Contrail-Migrating"
