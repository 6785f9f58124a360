package entry

import "strings"

// suspendedBy is the Client prefix of a PopChange that postpones a message without counting a
// failed attempt. Only messages of lite topics can be suspended.
const suspendedBy = "suspended by "

// SuspendedBy returns the Client value for a PopChange by which client suspends a message.
func SuspendedBy(client string) string { return suspendedBy + client }

// Suspended reports whether c suspends its message and, if so, which client requested it.
func (c *PopChange) Suspended() (client string, ok bool) {
	return strings.CutPrefix(c.Client, suspendedBy)
}
