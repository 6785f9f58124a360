package resources

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/service/setting"
)

var capital = regexp.MustCompile(`[A-Z]`)

// flagName returns the name of a setting's flag.
func flagName(name string) string { return strings.ToLower(capital.ReplaceAllString(name, "-$0")) }

// addSettingFlags adds the flags of a table, and returns a function for the settings that were passed or are implied.
// defaults holds the values that the help shows.
func addSettingFlags[C any](c *cobra.Command, table *setting.Table[C], defaults setting.Values) func() setting.Values {
	for _, s := range table.Settings {
		switch name, value := flagName(s.Name), defaults[s.Name]; {
		case s.Usage == "":
		case s.Type == setting.Boolean:
			c.Flags().Bool(name, value == "true", s.Usage)
		case s.Type == setting.Number:
			n, _ := strconv.ParseInt(value, 10, 32) // 0 if there is no default
			c.Flags().Int32(name, int32(n), s.Usage)
		case s.Type == setting.TextList:
			c.Flags().StringSlice(name, nil, s.Usage)
		default:
			c.Flags().String(name, value, s.Usage)
		}
	}
	return func() setting.Values {
		given := setting.Values{}
		for _, s := range table.Settings {
			f := c.Flags().Lookup(flagName(s.Name))
			if s.Usage == "" || !f.Changed {
				continue
			}
			value := f.Value.String()
			if list, ok := f.Value.(pflag.SliceValue); ok {
				value = strings.Join(list.GetSlice(), ",")
			}
			given[s.Name] = value
			if s.Implies != "" && value != "" && value != "false" {
				given[s.Implies] = cmp.Or(given[s.Implies], "true")
			}
		}
		return given
	}
}

// withFlags is like table.With, but its error names the flag.
func withFlags[C any](table *setting.Table[C], c C, given setting.Values) (C, error) {
	c, err := table.With(c, given)
	if e, ok := errors.AsType[*parse.FieldError](err); ok {
		err = fmt.Errorf("invalid --%s %.60s: %s", flagName(e.Field), given[e.Field], e.Detail)
	}
	return c, err
}
