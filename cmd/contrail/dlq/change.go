package dlq

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// changeFlags say what the resent copies have instead of their letters' own.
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

// change is what was asked for; nil: nothing.
func (c *changeFlags) change(in io.Reader, letters int) (*inspect.LetterChange, error) {
	out := &inspect.LetterChange{Remove: c.remove}
	asked := len(c.remove) > 0
	if c.set.Changed("tag") {
		out.Tags, asked = &c.tag, true
	}
	if c.set.Changed("key") {
		keys := strings.TrimSpace(strings.Join(c.keys, " "))
		out.Keys, asked = &keys, true
	}
	for _, p := range c.properties {
		name, value, ok := strings.Cut(p, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("--property %q: NAME=VALUE is needed", p)
		}
		if out.Properties == nil {
			out.Properties = map[string]string{}
		}
		out.Properties[name], asked = value, true
	}
	if !c.set.Changed("body") {
		if !asked {
			return nil, nil
		}
		return out, nil
	}
	if letters != 1 {
		return nil, fmt.Errorf("--body is for one letter; %d are named", letters)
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
