package dlq

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// exportFilters maps filter flags to their help text. Each flag becomes an API parameter of the same name.
var exportFilters = map[string]string{
	"topic":  "only dead letters from this topic",
	"tag":    "only dead letters with this tag",
	"key":    "only dead letters with this key or business ID",
	"field":  "search --key only as the business ID in this field, such as orderSn",
	"id":     "only the dead letter with this message ID",
	"state":  "only dead letters in this state: open or resent",
	"reason": "only dead letters with this reason: " + reasonNames,
	"error":  "only dead letters with the error of this ID, from \"dlq errors\"",
	"from":   "only messages dead-lettered since this time, such as 2h or \"2026-11-24 15:04\"",
	"to":     "only messages dead-lettered before this time",
}

type export struct {
	console      apiclient.Console
	file, format string
	bodies       bool
}

func exportCommand() *cobra.Command {
	var e export
	c := &cobra.Command{
		Use: "export GROUP", Short: "Write a group's dead letters and their bodies to a file", Args: cli.ArgsFromUse,
		Long: "Write a group's dead letters and their bodies to a file.\n\n" +
			"The newest dead letters come first. If the export reaches its size limit, its last line says so and the command " +
			"exits with an error; export the older dead letters with --to.\n\n" +
			"Bodies are decompressed, and encoded in Base64 if they are not text. If an exported body differs from the " +
			"original, the field bodyNote says why. User properties are exported with the bodies, in the last field, properties. " +
			"The format json has the same fields as Huawei Cloud's export. In CSV, a " +
			"cell that starts like a formula gets a leading apostrophe, so that spreadsheets do not run it.",
		Example: "  contrail dlq export billing --file billing.xlsx\n  contrail dlq export billing --from 2h | jq .body",
		RunE:    func(cmd *cobra.Command, args []string) error { return e.run(cmd, args[0]) },
	}
	f := c.Flags()
	f.BoolVar(&e.console.Unmask, "unmask", false, apiclient.UnmaskUsage)
	connect.Console(c, &e.console.Server)
	f.StringVar(&e.file, "file", "", "file to write (default standard output)")
	f.StringVar(&e.format, "format", "", "jsonl, json, csv or xlsx (default the file's extension, or jsonl)")
	f.BoolVar(&e.bodies, "bodies", true, "include message bodies")
	for name, help := range exportFilters {
		f.String(name, "", help)
	}
	return connect.Rejects(connect.Rejects(c, "limit", "output"), cli.BrokerGroupFlags...)
}

func (e *export) run(cmd *cobra.Command, group string) error {
	q, err := e.query(cmd)
	if err != nil {
		return err
	}
	return e.console.Export(cmd, "/api/v1/dead-letters/"+url.PathEscape(group)+"/export", q, e.file)
}

// query converts the flags to API parameters.
func (e *export) query(cmd *cobra.Command) (url.Values, error) {
	extension := strings.ToLower(strings.TrimPrefix(filepath.Ext(e.file), "."))
	if extension == "xls" && e.format == "" {
		return nil, fmt.Errorf("invalid --file %s: xls is not supported; use xlsx", e.file)
	}
	if !slices.Contains([]string{"json", "csv", "xlsx"}, extension) {
		extension = "jsonl"
	}
	q := url.Values{"format": {cmp.Or(strings.ToLower(e.format), extension)}}
	if !e.bodies && q.Get("format") == "json" {
		return nil, errors.New("the json format always includes bodies; use --format jsonl with --bodies=false")
	}
	if e.bodies {
		q.Set("bodies", "1")
	}
	for name := range exportFilters {
		value := cmd.Flag(name).Value.String()
		if value == "" {
			continue
		}
		if name == "from" || name == "to" { // parse here: the server does not know the user's time zone
			at, err := parse.Time(value, time.Now())
			if err != nil {
				return nil, fmt.Errorf("--%s: %w", name, err)
			}
			value = strconv.FormatInt(at.UnixMicro(), 10)
		}
		q.Set(name, value)
	}
	return q, nil
}
