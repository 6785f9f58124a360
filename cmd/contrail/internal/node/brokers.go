package node

import (
	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/changes"
)

// describe sets the code, the values and the English text of p. fields holds alternating names and values, as in
// journal.NewEvent.
func describe(p *inspect.ChangeProgress, code string, fields ...any) {
	p.Code, p.Values = code, catalog.Values(append(fields, "subject", p.Subject)...)
	p.Text = changes.Events.Text(catalog.Locale{}, code, p.Values)
}
