package findings

import (
	"slices"
	"strconv"
)

// Thresholds that also apply wherever a group's measurements are shown, so that a page and a finding agree on what is
// too few or too different.
const (
	Window         = window
	FewMessages    = fewMessages
	EnoughMessages = enoughMessages
	BigChange      = bigChange
)

// List joins names as the texts of findings do.
func List(names []string) string { return list(names) }

// Saturated reports whether the finding shows that a group has worked through a backlog for the whole last window, so that
// its Summary has its capacity. A finding about old retries has no age, and the consumers may be idle until they are due.
func (f *Finding) Saturated() bool {
	age, _ := strconv.ParseInt(f.Values["age"], 10, 64)
	return slices.Contains([]string{Overloaded, ConsumersMissing, FallingBehind, BacklogOld}, f.Code) && span(0, age) >= window
}
