package migration

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/protocol/brokerconf"
	"github.com/contrailmq/contrail/cmd/contrail/internal/config"
)

// A convertedKey is the result for one key of a broker.conf, or for a line that has none.
type convertedKey struct {
	Key     string `json:"key"`
	Line    int    `json:"line"`
	Outcome string `json:"outcome"`
	Setting string `json:"setting,omitempty"`
	Value   string `json:"value,omitempty"` // of the setting; other values are never shown, because some are secrets
	Note    string `json:"note,omitempty"`
}

// Values of convertedKey.Outcome.
const (
	keyConverted    = "converted"
	keyInvalid      = "invalid"
	keyManual       = "manual"
	keyNoEquivalent = "no-equivalent"
	keyUnnecessary  = "unnecessary"
	keyIgnored      = "ignored"
)

// keySections lists the outcomes in the order in which they are printed.
var keySections = []struct{ outcome, label, heading string }{
	{keyConverted, "converted", "Converted from RocketMQ's broker.conf. All other settings keep Contrail's defaults."},
	{keyInvalid, "invalid", "Not converted, because of their values:"},
	{keyManual, "left to you", "Left to you:"},
	{keyNoEquivalent, "without an equivalent", "No equivalent:"},
	{keyUnnecessary, "unnecessary", "Unnecessary:"},
	{keyIgnored, "ignored", "Ignored:"},
}

// brokerConf prints a configuration file with the settings that correspond to f. The summary goes to errOut, so that the
// user sees it when the output is redirected.
func (t *importer) brokerConf(out, errOut io.Writer, f *brokerconf.File) error {
	if t.apply {
		fmt.Fprintln(errOut, "--yes has no effect on a broker.conf: save the output, and pass it to contrail serve --config")
	}
	keys := convertKeys(f)
	var err error
	if t.Output == "json" {
		err = json.NewEncoder(out).Encode(keys)
	} else {
		_, err = io.WriteString(out, formatKeys(keys))
	}
	if err != nil {
		return err
	}
	var sums []string
	for _, s := range keySections {
		if n := len(withOutcome(keys, s.outcome)); n > 0 {
			sums = append(sums, fmt.Sprint(n, " ", s.label))
		}
	}
	fmt.Fprintf(errOut, "keys: %s\n", strings.Join(sums, ", "))
	for _, k := range withOutcome(keys, keyInvalid) {
		err = errors.Join(err, fmt.Errorf("line %d: %s was not converted to %s: %s", k.Line, k.Key, k.Setting, k.Note))
	}
	return err
}

func withOutcome(keys []convertedKey, outcome string) []convertedKey {
	return slices.DeleteFunc(slices.Clone(keys), func(k convertedKey) bool { return k.Outcome != outcome })
}

func convertKeys(f *brokerconf.File) (all []convertedKey) {
	c := config.Default()
	c.Access.Mode = "off" // see formatKeys
	for _, p := range f.Properties {
		key, _ := brokerconf.Lookup(p.Name)
		k := convertedKey{Key: p.Name, Line: p.Line, Outcome: keyNoEquivalent, Setting: key.Setting, Note: key.Note}
		switch {
		case key.Converts():
			k.convert(&c, f, p)
		case key.Setting != "":
			k.Outcome = keyManual
		case key.Unnecessary:
			k.Outcome = keyUnnecessary
		}
		all = append(all, k)
	}
	for _, line := range f.Skipped {
		all = append(all, convertedKey{Line: line, Outcome: keyIgnored, Note: "it does not have the form key=value"})
	}
	return all
}

// convert converts p's value, and adds it to c if "config check" would accept the result.
func (k *convertedKey) convert(c *config.Config, f *brokerconf.File, p brokerconf.Property) {
	with := *c
	value, err := f.Convert(p)
	if err == nil {
		err = with.Override(nil, config.Override{Name: k.Setting, Value: value, Source: p.Name})
	}
	if err == nil {
		err = with.Check()
	}
	if warnings := with.Warnings(); err == nil && len(warnings) > 0 {
		err = errors.New(warnings[0])
	}
	if err != nil {
		k.Outcome, k.Note = keyInvalid, strings.Join(strings.Fields(err.Error()), " ")
		return
	}
	*c = with
	var notes []string
	if p.Repeated {
		notes = append(notes, "the last of several lines counts")
	}
	if p.Trimmed {
		notes = append(notes, "RocketMQ takes the comment, spaces or quotes for part of the value, so it may have run with another")
	}
	if k.Setting == "access.mode" && value == "enforce" {
		notes = append(notes, "import the users too, from plain_acl.yml or with --from")
	}
	k.Outcome, k.Value, k.Note = keyConverted, value, strings.Join(notes, "; ")
}

// formatKeys returns a configuration file, in which the keys that were not converted are comments.
func formatKeys(keys []convertedKey) string {
	var b strings.Builder
	for _, s := range keySections {
		section := withOutcome(keys, s.outcome)
		if s.outcome == keyConverted {
			fmt.Fprintf(&b, "# %s\n", s.heading)
			writeSettings(&b, section)
			if !slices.ContainsFunc(section, func(k convertedKey) bool { return k.Setting == "access.mode" }) {
				b.WriteString("access.mode: off # as in RocketMQ, anyone who can connect may do anything; see docs/access.md\n")
			}
		} else if len(section) > 0 {
			fmt.Fprintf(&b, "\n# %s\n", s.heading)
			writeComments(&b, section)
		}
	}
	return b.String()
}

func writeSettings(b *strings.Builder, keys []convertedKey) {
	written := map[string]bool{} // several keys can make up one setting
	for _, k := range keys {
		if !written[k.Setting] {
			value, _ := yaml.Marshal(&yaml.Node{Kind: yaml.ScalarNode, Value: k.Value, Style: styleOf(k)}) // a scalar cannot fail
			fmt.Fprintf(b, "%s: %s ", k.Setting, strings.TrimSpace(string(value)))
		}
		written[k.Setting] = true
		fmt.Fprintf(b, "# %s\n", strings.TrimSuffix(k.Key+": "+k.Note, ": "))
	}
}

// styleOf quotes addresses, and the names that YAML would read as no value.
func styleOf(k convertedKey) yaml.Style {
	if strings.Contains(k.Value, ":") || strings.EqualFold(k.Value, "null") {
		return yaml.DoubleQuotedStyle
	}
	return 0
}

// writeComments writes one line for all keys that have the same note.
func writeComments(b *strings.Builder, keys []convertedKey) {
	var notes []string
	names := map[string][]string{}
	for _, k := range keys {
		name := k.Key
		if name == "" {
			name = fmt.Sprint("line ", k.Line)
		}
		if k.Setting != "" {
			name += " (" + k.Setting + ")"
		}
		if names[k.Note] == nil {
			notes = append(notes, k.Note)
		}
		names[k.Note] = append(names[k.Note], name)
	}
	for _, note := range notes {
		fmt.Fprintf(b, "#   %s\n", strings.TrimSuffix(strings.Join(names[note], ", ")+": "+note, ": "))
	}
}
