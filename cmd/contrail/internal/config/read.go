package config

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/yamlfile"
	"github.com/contrailmq/contrail/broker/protocol/brokerconf"
)

// maxErrors limits the errors that are reported for one file.
const maxErrors = 10

// Read decodes YAML into a struct, overriding the values that it already has. An unknown setting is an error, because
// it is probably a typo.
func Read(text []byte, into any) error {
	return newReader(reflect.TypeOf(into).Elem()).read(text, into)
}

func (r *reader) read(text []byte, into any) error {
	return yamlfile.Read(text, func(d yamlfile.Document) error { return r.decode(d, into) })
}

func (r *reader) decode(d yamlfile.Document, into any) error {
	root := d.Root
	if root == nil {
		return nil
	}
	r.expandDotted(root)
	r.group(root, reflect.TypeOf(into).Elem(), "")
	if errors.Is(d.Rest, yamlfile.ErrSecondDocument) {
		r.errs = append(r.errs, d.Rest)
	}
	r.unread = d.Rest
	if len(r.errs) > maxErrors {
		r.errs = append(r.errs[:maxErrors], fmt.Errorf("and %d more", len(r.errs)-maxErrors))
	}
	if len(r.errs) > 0 {
		return errors.Join(r.errs...)
	}
	return root.Decode(into)
}

type reader struct {
	settings []string // all valid names
	errs     []error
	blank    map[string]int // line numbers of settings without a value
	given    map[string]int // line numbers of settings with a value
	numbers  map[string]oddNumber
	unread   error // why the end of the file is ignored; released versions start with such a file
	noLines  bool  // the text is not a file, so errors have no line numbers
}

func newReader(t reflect.Type) *reader {
	return &reader{settings: names(t), blank: map[string]int{}, given: map[string]int{}, numbers: map[string]oddNumber{}}
}

func (r *reader) errorf(n *yaml.Node, format string, args ...any) {
	err := fmt.Errorf(format, args...)
	if !r.noLines {
		err = fmt.Errorf("line %d: %w", n.Line, err)
	}
	r.errs = append(r.errs, err)
}

// expandDotted rewrites dotted names, such as log.keepFor: 3d, as nested mappings.
func (r *reader) expandDotted(root *yaml.Node) {
	if root.Kind != yaml.MappingNode {
		return
	}
	all := root.Content
	root.Content = nil
	for i := 0; i < len(all); i += 2 {
		key, value := all[i], all[i+1]
		at, path := root, []string{key.Value}
		if slices.ContainsFunc(r.settings, func(s string) bool { return isFullName(key.Value, s) }) {
			path = strings.Split(key.Value, ".")
		}
		for _, name := range path[:len(path)-1] {
			at = child(at, name, key)
		}
		last := *key
		last.Value = path[len(path)-1]
		if old := find(at, last.Value); old != nil && old.Kind == yaml.MappingNode &&
			(value.Kind == yaml.MappingNode || value.Tag == "!!null") {
			old.Content = append(old.Content, value.Content...)
			continue
		}
		at.Content = append(at.Content, &last, value)
	}
}

// isFullName reports whether the dotted name key matches the dotted name setting, in which * matches any one
// component.
func isFullName(key, setting string) bool {
	return slices.EqualFunc(strings.Split(key, "."), strings.Split(setting, "."),
		func(k, s string) bool { return k == s || s == "*" })
}

func find(mapping *yaml.Node, name string) *yaml.Node {
	for i := 0; i < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == name {
			return mapping.Content[i+1]
		}
	}
	return nil
}

// child returns the nested mapping with a name, and creates it if necessary.
func child(mapping *yaml.Node, name string, from *yaml.Node) *yaml.Node {
	if old := find(mapping, name); old != nil && old.Kind == yaml.MappingNode {
		return old
	}
	made := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: from.Line, Column: from.Column}
	mapping.Content = append(mapping.Content,
		&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name, Line: from.Line}, made)
	return made
}

var unmarshaler = reflect.TypeFor[yaml.Unmarshaler]()

// value checks that a node can be decoded as type t, and normalizes alternative forms.
func (r *reader) value(n *yaml.Node, t reflect.Type, path string) {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	if n.Tag == "!!null" {
		r.blank[path] = n.Line
		return
	}
	r.given[path] = n.Line
	if n.Kind == yaml.ScalarNode && isNone(n.Value) && takesNone(t, path) {
		*n = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null", Line: n.Line}
		return
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if reflect.PointerTo(t).Implements(unmarshaler) {
		r.scalar(n, t, path)
		return
	}
	switch t.Kind() {
	case reflect.Struct:
		r.group(n, t, path)
	case reflect.Map:
		if n.Kind != yaml.MappingNode {
			r.errorf(n, "%s: got %s, want a mapping such as {name: value}", path, shown(n, path))
			return
		}
		for i := 0; i < len(n.Content); i += 2 {
			r.value(n.Content[i+1], t.Elem(), path+"."+n.Content[i].Value)
		}
	case reflect.Slice:
		r.list(n, t, path)
	default:
		r.scalar(n, t, path)
	}
}

func (r *reader) list(n *yaml.Node, t reflect.Type, path string) {
	if n.Kind == yaml.ScalarNode && t.Elem().Kind() != reflect.Struct { // like RocketMQ's namesrvAddr: a:9876;b:9876
		*n = yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq", Line: n.Line, Content: splitItems(n)}
	}
	if n.Kind != yaml.SequenceNode {
		r.errorf(n, "%s: got %s, want a list", path, shown(n, path))
		return
	}
	var items []*yaml.Node
	for _, item := range n.Content {
		// YAML does not know a Chinese keyboard's punctuation. The name before an <e-mail address> may contain it.
		if strings.ContainsAny(item.Value, wideSeparators+curlyQuotes) && !strings.Contains(item.Value, "<") {
			items = append(items, splitItems(item)...)
			continue
		}
		items = append(items, item)
	}
	n.Content = items
	for i, item := range n.Content {
		r.value(item, t.Elem(), fmt.Sprintf("%s[%d]", path, i))
	}
}

const (
	wideSeparators = "，；、"
	curlyQuotes    = "“”‘’"
)

// splitItems splits a scalar into the items of a list, and removes the quotation marks around them.
func splitItems(n *yaml.Node) (items []*yaml.Node) {
	separates := func(c rune) bool { return strings.ContainsRune(",;"+wideSeparators, c) || unicode.IsSpace(c) }
	for item := range strings.FieldsFuncSeq(n.Value, separates) {
		if item = strings.Trim(item, `"'`+curlyQuotes); item != "" {
			items = append(items, &yaml.Node{Kind: yaml.ScalarNode, Value: item, Line: n.Line})
		}
	}
	return items
}

func (r *reader) scalar(n *yaml.Node, t reflect.Type, path string) {
	if n.Kind != yaml.ScalarNode {
		r.errorf(n, "%s: got %s, want a single value", path, shown(n, path))
		return
	}
	decoded, parsesItself := reflect.New(t), reflect.PointerTo(t).Implements(unmarshaler)
	err := n.Decode(decoded.Interface())
	if err == nil {
		if v := decoded.Elem(); !parsesItself && (v.CanInt() || v.CanUint()) {
			r.integer(n, v, path)
		}
		return
	}
	if parsesItself {
		r.errorf(n, "%s: %v", path, err)
		return
	}
	wanted := "an integer"
	switch t.Kind() {
	case reflect.Bool:
		wanted = "true or false"
	case reflect.Float64:
		wanted = "a number"
	}
	if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
		wanted += ", without quotation marks"
	}
	r.errorf(n, "%s: %q must be %s", path, n.Value, wanted)
}

// shown describes the misplaced value of the setting path.
func shown(n *yaml.Node, path string) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	}
	if isSecret(path) || strings.ContainsAny(n.Value, "/=") { // a webhook's URL is a secret too
		return "a single value"
	}
	return fmt.Sprintf("%q", n.Value)
}

// group checks each setting of a mapping against struct type t.
func (r *reader) group(n *yaml.Node, t reflect.Type, path string) {
	if n.Tag == "!!null" {
		return
	}
	if n.Kind != yaml.MappingNode {
		if path == "" {
			r.errorf(n, "expected YAML settings such as log: {keepFor: 72h}, with a colon and a space after each name")
			return
		}
		r.errorf(n, "%s: got %s, want a group of settings such as %s: {%s: …}", path, shown(n, path), path, fields(t)[0].name)
		return
	}
	there := map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		if key.Value == "<<" {
			continue // a merged mapping is checked where it is defined
		}
		if line, twice := there[key.Value]; twice {
			r.errorf(key, "%s is already set on line %d", under(path, key.Value), line)
			continue
		}
		there[key.Value] = key.Line
		known := fields(t)
		at := slices.IndexFunc(known, func(f field) bool { return f.name == key.Value })
		if at < 0 {
			r.unknown(key, path)
			continue
		}
		r.value(value, known[at].t, under(path, key.Value))
	}
}

func (r *reader) unknown(key *yaml.Node, path string) {
	if i := strings.IndexAny(key.Value, ":="); i >= 0 { // the rest is a value, which may be a secret
		r.errorf(key, "%s must be followed by a colon and a space", under(path, key.Value[:i]))
		return
	}
	r.errorf(key, "%s", noSuchSetting(under(path, key.Value), r.settings))
}

func noSuchSetting(name string, settings []string) string {
	_, own := cut(name)
	key, ofRocketMQ := brokerconf.Lookup(own)
	if meant := nearest(name, settings); meant != "" && key.Setting == "" {
		return fmt.Sprintf("%s: no such setting, did you mean %s?", name, meant)
	}
	if ofRocketMQ {
		return fmt.Sprintf("%s: no such setting; RocketMQ's %s %v", name, own, key)
	}
	return name + ": no such setting; see docs/configuration.md"
}

func under(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}
