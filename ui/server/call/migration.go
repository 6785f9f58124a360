package call

import (
	"strings"

	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
)

// MaybeOnApache returns the reason why a message that was not found may exist anyway, or "" if there is no migration.
func (c *Call) MaybeOnApache() string {
	if !c.Registry.Current().Migrating() {
		return ""
	}
	return api.MigrationTexts.Text(c.Locale, "maybe-on-apache", nil)
}

// QualifyAbsence adds MaybeOnApache to the reason of a search that found no message.
func (c *Call) QualifyAbsence(answer trail.Answer, reason *string) {
	if why := c.MaybeOnApache(); why != "" && (answer == trail.Nothing || answer == trail.NotRecorded) {
		*reason = strings.TrimSuffix(why+"; "+*reason, "; ")
	}
}
