package dlq

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// changeFlags holds the flags that modify resent copies of dead letters.
type changeFlags struct {
	set        *pflag.FlagSet
	body, tag  string
	keys       []string
	properties []string
	remove     []string
}

func (c *changeFlags) flags(f *pflag.FlagSet) {
	c.set = f
	f.StringVar(&c.body, "body", "", "file with a new body, for a single dead letter; - means standard input")
	f.StringVar(&c.tag, "tag", "", `new tag; "" removes the tag`)
	f.StringArrayVar(&c.keys, "key", nil, `new key, replacing all existing keys; repeatable; "" removes them`)
	f.StringArrayVar(&c.properties, "property", nil, "property to set, as NAME=VALUE; repeatable")
	f.StringArrayVar(&c.remove, "without-property", nil, "property to remove; repeatable")
}

// change returns the modifications that the flags request, or nil if there are none.
func (c *changeFlags) change(in io.Reader, letters int) (*inspect.LetterChange, error) {
	out := &inspect.LetterChange{Remove: c.remove}
	changed := len(c.remove) > 0
	if c.set.Changed("tag") {
		out.Tags, changed = &c.tag, true
	}
	if c.set.Changed("key") {
		keys := strings.TrimSpace(strings.Join(c.keys, " "))
		out.Keys, changed = &keys, true
	}
	for _, p := range c.properties {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("invalid --property %q: must be NAME=VALUE", p)
		}
		if out.Properties == nil {
			out.Properties = map[string]string{}
		}
		out.Properties[name], changed = value, true
	}
	if !c.set.Changed("body") {
		if !changed {
			return nil, nil
		}
		return out, nil
	}
	if letters != 1 {
		return nil, fmt.Errorf("--body applies to a single dead letter, but %d offsets were given", letters)
	}
	var err error
	out.NewBody = true
	if c.body == "-" {
		out.Body, err = io.ReadAll(in)
	} else {
		out.Body, err = os.ReadFile(c.body)
	}
	return out, err
}
