package harness

import (
	"fmt"
)

// Unless returns nil if ok is true, and otherwise an error with the formatted text.
func Unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
