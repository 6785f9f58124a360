//go:build !injectbugs

package inject

// Switch selects the injected bug. In this build it holds nothing and no bug can be selected.
type Switch struct{}

// Is returns false.
func (Switch) Is(Bug) bool { return false }

// IsFor returns false.
func (Switch) IsFor(Bug, uint8) bool { return false }
