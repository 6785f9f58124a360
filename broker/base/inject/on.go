//go:build injectbugs

package inject

// Switch selects the injected bug. The zero value selects none.
type Switch struct {
	Bug  Bug
	Kind uint8 // the entry.Kind of the affected commands, for bugs that need one
}

// Is reports whether b is selected.
func (s Switch) Is(b Bug) bool { return s.Bug == b }

// IsFor reports whether b is selected for commands of the given kind.
func (s Switch) IsFor(b Bug, kind uint8) bool { return s.Bug == b && s.Kind == kind }
