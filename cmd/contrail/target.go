package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/admin"
)

// target is where a command asks, and how it writes the answer.
type target struct {
	admin.Client
	output string
	in     []string // broker groups
	limit  int
}

func (w *target) flags(c *cobra.Command) {
	f := c.PersistentFlags()
	w.place(f)
	w.form(f)
	f.IntVar(&w.limit, "limit", 20, "how many to list, of each broker group")
}

func (w *target) place(f *pflag.FlagSet) {
	f.StringVar(&w.Addr, "broker", "127.0.0.1:10911", "address of any member of the cluster, as clients dial it")
	f.StringSliceVar(&w.in, "groups", nil, "broker groups (default all)")
}

func (w *target) form(f *pflag.FlagSet) { f.StringVar(&w.output, "output", "text", "text or json") }

// chosen are the broker groups to ask.
func (w *target) chosen() ([]inspect.BrokerGroup, error) {
	if w.output != "text" && w.output != "json" {
		return nil, fmt.Errorf("--output %q; possible are text, json", w.output)
	}
	if w.limit < 0 || w.limit > service.WaitingMax {
		return nil, fmt.Errorf("--limit %d; from 0 to %d are possible", w.limit, service.WaitingMax)
	}
	return w.Groups(w.in)
}

// gather asks each broker group for a list, and hands it on. A broker group that does not know what is asked about has
// nothing to list, if another one does.
func gather[T any](w *target, code int32, add func(T), fields ...rpc.Field) error {
	groups, err := w.chosen()
	if err != nil {
		return err
	}
	var unknown error
	told := 0
	for i := range groups {
		b, err := admin.AskGroup(&groups[i], code, nil, append(fields, admin.Number("limit", uint64(w.limit)))...)
		var r *admin.Refusal
		if errors.As(err, &r) && r.Code == service.CodeSubscriptionGroupMissing {
			unknown = err
			continue
		}
		var part T
		if err == nil {
			err = json.Unmarshal(b, &part)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", groups[i].Name, err)
		}
		told++
		add(part)
	}
	if told == 0 {
		return unknown
	}
	return nil
}

// show prints v as JSON, or a head line and a table.
func (w *target) show(out io.Writer, v any, head string, table func(io.Writer)) error {
	if w.output == "json" {
		return json.NewEncoder(out).Encode(v)
	}
	fmt.Fprintln(out, head)
	t := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	table(t)
	return t.Flush()
}

func millis(at int64) string { return admin.Millis(at) }

// asUsed wants the arguments that a command's Use names; the last one may end in "…".
func asUsed(c *cobra.Command, args []string) error {
	names := strings.Fields(c.Use)[1:]
	usage := strings.TrimSuffix(c.CommandPath(), c.Name()) + c.Use
	switch {
	case len(args) < len(names):
		return fmt.Errorf("%s is missing: %s", strings.TrimSuffix(names[len(args)], "…"), usage)
	case len(args) > len(names) && (len(names) == 0 || !strings.HasSuffix(names[len(names)-1], "…")):
		return fmt.Errorf("%q is one argument too many: %s", args[len(names)], usage)
	}
	return nil
}

// plural is a number with its noun.
func plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
