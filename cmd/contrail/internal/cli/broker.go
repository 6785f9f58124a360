package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/service/manage"
	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
)

// BrokerClient runs commands that use the broker port. It holds their common flags.
type BrokerClient struct {
	admin.Client
	Output       string
	BrokerGroups []string // --groups; empty means all
	Limit        int
	View         connect.View
}

// Flags declares the broker port, and adds --groups, --output and --limit to c and its subcommands.
func (w *BrokerClient) Flags(c *cobra.Command) {
	f := c.PersistentFlags()
	w.UseBroker(c)
	w.OutputFlag(f)
	f.IntVar(&w.Limit, "limit", 20, "maximum number of rows for each broker group")
}

// UseBroker declares the broker port, and adds only --groups.
func (w *BrokerClient) UseBroker(c *cobra.Command) {
	w.View.Declare(c, &w.Addr)
	c.PersistentFlags().StringSliceVar(&w.BrokerGroups, "groups", nil, "broker groups to use (default all)")
}

// OutputFlag adds --output.
func (w *BrokerClient) OutputFlag(f *pflag.FlagSet) {
	f.StringVar(&w.Output, "output", "text", "output format: text or json")
}

// SelectedGroups validates the common flags and returns the broker groups that --groups selects.
func (w *BrokerClient) SelectedGroups() ([]inspect.BrokerGroup, error) {
	if err := CheckOutput(w.Output); err != nil {
		return nil, err
	}
	if w.Limit < 0 || w.Limit > service.MaxListLength {
		return nil, fmt.Errorf("invalid --limit %d: must be between 0 and %d", w.Limit, service.MaxListLength)
	}
	_, chosen, err := w.AllAndSelected()
	return chosen, err
}

// AllAndSelected returns all broker groups, and those that --groups selects.
func (w *BrokerClient) AllAndSelected() (all, chosen []inspect.BrokerGroup, err error) {
	if all, err = w.View.BrokerGroups(w.Addr); err == nil {
		chosen, err = admin.Select(all, w.BrokerGroups)
	}
	return all, chosen, err
}

// RequireAllGroups returns an error if --groups was passed for a request to the console, which covers all broker groups.
func (w *BrokerClient) RequireAllGroups() error {
	switch {
	case len(w.BrokerGroups) == 0:
		return nil
	case w.View.Team():
		return errors.New("--groups needs the Get permission on the cluster here; leave it out to use all broker groups")
	}
	return connect.NeedsSecret("--groups")
}

// Gather sends a request to each selected broker group and passes the decoded responses to add. An
// unknown consumer group is an error only if no broker group knows it. If the command reads from the console, it calls
// fromConsole instead.
func Gather[T any](w *BrokerClient, code int32, add func(T), fromConsole func() error, fields ...rpc.Field) error {
	groups, err := w.SelectedGroups()
	if err != nil {
		return err
	}
	if w.View.Active() {
		if err := w.RequireAllGroups(); err != nil {
			return err
		}
		return fromConsole()
	}
	var unknown error
	responded := 0
	for i := range groups {
		b, err := admin.RequestGroup(&groups[i], code, nil, append(fields, admin.Number("limit", uint64(w.Limit)))...)
		var r *admin.BrokerError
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
		responded++
		add(part)
	}
	if responded == 0 {
		return unknown
	}
	return nil
}

// Show prints v with --output json, and otherwise a summary line followed by a table.
func (w *BrokerClient) Show(out io.Writer, v any, head string, table func(io.Writer)) error {
	if w.Output == "json" {
		return json.NewEncoder(out).Encode(v)
	}
	fmt.Fprintln(out, head)
	t := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	table(t)
	return t.Flush()
}

// Topics returns the named topic with its queues, or all topics if name is empty.
func (w *BrokerClient) Topics(name string) ([]inspect.Topic, error) {
	var all []inspect.Topic
	fromConsole := func() error {
		if name == "" {
			return w.View.Get("/api/v1/topics", nil, &struct{ Topics *[]inspect.Topic }{&all})
		}
		var t inspect.Topic
		err := w.View.Get("/api/v1/topics/"+url.PathEscape(name), nil, &t)
		if apiclient.Status(err) == http.StatusNotFound {
			return nil
		}
		all = append(all, t)
		return err
	}
	err := Gather(w, wire.InspectTopics, func(part []inspect.Topic) { all = append(all, part...) }, fromConsole,
		rpc.Field{Name: "topic", Value: name})
	return manage.Merged(all, func(t *inspect.Topic) string { return t.Name }, manage.AddTopic), err
}
