package cli

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// SetRange adds the flags --from and --to to a query, unless they are empty. It parses them here, because the server does not
// know the user's time zone.
func SetRange(q url.Values, from, to string) error {
	now := time.Now()
	for name, value := range map[string]string{"from": from, "to": to} {
		if value == "" {
			continue
		}
		at, err := parse.Time(value, now)
		if err != nil {
			return fmt.Errorf("--%s: %w", name, err)
		}
		q.Set(name, strconv.FormatInt(at.UnixMicro(), 10))
	}
	return nil
}

// SetRecentRange is like SetRange, but always sets both ends. By default the range is the last 15 minutes.
func SetRecentRange(q url.Values, from, to string, now time.Time) error {
	end := now
	var err error
	if to != "" {
		end, err = parse.Time(to, now)
		if err != nil {
			return fmt.Errorf("--to: %w", err)
		}
	}
	start := end.Add(-15 * time.Minute)
	if q.Has("key") || q.Has("id") || q.Has("trace") { // these match few messages, so search further back, as the console does
		start = end.Add(-24 * time.Hour)
	}
	if from != "" {
		start, err = parse.Time(from, now)
		if err != nil {
			return fmt.Errorf("--from: %w", err)
		}
	}
	q.Set("from", strconv.FormatInt(start.UnixMicro(), 10))
	q.Set("to", strconv.FormatInt(end.UnixMicro(), 10))
	return nil
}

// ExportFormat returns the format of an export that --format or --file asks for. It warns of the flags that only affect
// printed results.
func ExportFormat(cmd *cobra.Command, format, file string) string {
	connect.NoEffect(cmd, "with --file or --format", "output", "limit", "details")
	return strings.ToLower(cmp.Or(format, strings.TrimPrefix(filepath.Ext(file), "."), "csv"))
}

// FieldUsage describes the flag that goes with a key.
const FieldUsage = `search the value only as the business ID in this field, such as orderSn; "key" means only the message keys`

// CheckOutput validates the value of an --output flag.
func CheckOutput(output string) error {
	if output != "text" && output != "json" {
		return fmt.Errorf("invalid --output %q: must be text or json", output)
	}
	return nil
}
