package offset

import "strings"

// resetBy is the Client prefix of a commit that resets a group's offset.
const resetBy = "reset by "

// ResetBy returns the Client value for an offset reset made by requester.
func ResetBy(requester string) string { return resetBy + requester }

// IsReset reports whether client was produced by ResetBy.
func IsReset(client string) bool { return strings.HasPrefix(client, resetBy) }

// Resets returns the offsets that were reset and have not been committed since, so their consumers
// may be unaware of the reset. It uses only applied commits, so a new leader sees the resets that
// the old one made.
func (t *Table) Resets() map[Key]int64 {
	t.mu.RLock()
	defer t.mu.RUnlock()
	out := map[Key]int64{}
	for k, s := range t.slots {
		if IsReset(s.applied.Client) {
			out[k] = s.applied.Offset
		}
	}
	return out
}
