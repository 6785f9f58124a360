package verdict

import (
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Span formats a duration in English with its two largest units: 340 ms, 1.2 s, 4 min 12 s, 2 h 5 min, 3 d 4 h.
func Span(micros int64) string {
	return catalog.Locale{}.Duration(time.Duration(micros) * time.Microsecond)
}
