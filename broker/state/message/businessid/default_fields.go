package businessid

import "strings"

// IsIndexedByDefault reports whether the rule [Auto] selects a field. Any other field is indexed only in the messages that
// were sent while the topic named it, so a message in the state [Complete] may still have it.
func IsIndexedByDefault(field string) bool {
	return strings.HasPrefix(field, "(") || newField(strings.TrimPrefix(field, PropertyPrefix)).rank != notID
}
