package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/cmd/contrail/internal/connect"
	"github.com/contrailmq/contrail/cmd/contrail/internal/transport"
)

// BrokerGroupFlags holds the name of the flag that selects broker groups, and the one that it had up to 0.7.0.
var BrokerGroupFlags = []string{"broker-group", "groups"}

// ClusterClient runs commands that work through a transport.Cluster. It holds their common flags.
type ClusterClient struct {
	Cluster      transport.Cluster // set before the command runs
	Output       string
	BrokerGroups []string // --broker-group; empty means all
	Limit        int
}

// Flags is like Connect, and also adds --output and --limit.
func (w *ClusterClient) Flags(c *cobra.Command) {
	f := c.PersistentFlags()
	w.Connect(c)
	w.OutputFlag(f)
	f.IntVar(&w.Limit, "limit", 20, "maximum number of rows for each broker group")
}

// Connect makes c and its subcommands use w.Cluster, and adds --broker-group.
func (w *ClusterClient) Connect(c *cobra.Command) {
	connect.Cluster(c, &w.Cluster)
	c.PersistentFlags().StringSliceVar(&w.BrokerGroups, "broker-group", nil, "broker groups to use, separated by commas (default all)")
	AliasFlag(c.PersistentFlags(), "broker-group", "groups")
}

// AliasFlag lets a flag also be passed by another name, which the help omits.
func AliasFlag(f *pflag.FlagSet, name, alias string) {
	hidden := *f.Lookup(name)
	hidden.Name = alias
	hidden.Hidden = true
	f.AddFlag(&hidden)
}

// OutputFlag adds --output.
func (w *ClusterClient) OutputFlag(f *pflag.FlagSet) {
	f.StringVar(&w.Output, "output", "text", "output format: text or json")
}

// Selection validates the common flags and returns the broker groups that --broker-group selects.
func (w *ClusterClient) Selection() (in transport.Selection, err error) {
	if err := CheckOutput(w.Output); err != nil {
		return in, err
	}
	if w.Limit < 0 || w.Limit > service.MaxListLength {
		return in, fmt.Errorf("invalid --limit %d: must be between 0 and %d", w.Limit, service.MaxListLength)
	}
	return transport.Select(w.Cluster, w.BrokerGroups)
}

// Show prints v with --output json, and otherwise a summary line followed by a table.
func (w *ClusterClient) Show(out io.Writer, v any, head string, table func(io.Writer)) error {
	if w.Output == "json" {
		return json.NewEncoder(out).Encode(v)
	}
	fmt.Fprintln(out, head)
	t := tabwriter.NewWriter(out, 0, 4, 2, ' ', 0)
	table(t)
	return t.Flush()
}
