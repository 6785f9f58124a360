package manifests

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/yamlfile"
	"github.com/contrailmq/contrail/broker/service/manage"
)

// maxManifestBytes limits the file that "apply" reads.
const maxManifestBytes = 16 << 20

// A manifest is the file of "apply".
type manifest struct {
	lists map[string]*yaml.Node // by top-level key
	text  string                // for explaining the errors in its entries
}

// readManifest parses a manifest, in which only the given keys are valid.
func readManifest(r io.Reader, keys []string) (m manifest, err error) {
	file, err := io.ReadAll(io.LimitReader(r, maxManifestBytes+1))
	if err != nil {
		return m, err
	}
	if len(file) > maxManifestBytes {
		return m, fmt.Errorf("the file exceeds the limit of %d MiB", maxManifestBytes>>20)
	}
	err = yamlfile.Read(file, func(d yamlfile.Document) (err error) {
		m.text = d.Text
		m.lists, err = listsOf(d, keys)
		return err
	})
	return m, err
}

func listsOf(d yamlfile.Document, keys []string) (map[string]*yaml.Node, error) {
	if d.Root == nil {
		return nil, errors.New("the file is empty")
	}
	if d.Rest != nil {
		return nil, d.Rest
	}
	lists := map[string]*yaml.Node{}
	return lists, eachKey(d.Root, func(key string, value *yaml.Node) error {
		if !slices.Contains(keys, key) {
			return fmt.Errorf("unknown key %.40q: must be one of %s", key, strings.Join(keys, ", "))
		}
		if value.Kind != yaml.SequenceNode && !isNull(value) {
			return fmt.Errorf("%s must be a list", key)
		}
		lists[key] = value
		return nil
	})
}

func isNull(n *yaml.Node) bool { return n.ShortTag() == "!!null" }

// resolve follows an alias.
func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

// eachKey calls visit for each key of a mapping, and adds the line number to its error. It rejects repeated keys.
func eachKey(mapping *yaml.Node, visit func(key string, value *yaml.Node) error) error {
	if mapping = resolve(mapping); mapping.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: expected keys with values, such as \"name: orders\"", mapping.Line)
	}
	seen := map[string]bool{}
	for pair := range slices.Chunk(mapping.Content, 2) {
		key := pair[0]
		if seen[key.Value] {
			return fmt.Errorf("line %d: the key %.40q is repeated", key.Line, key.Value)
		}
		seen[key.Value] = true
		if err := visit(key.Value, resolve(pair[1])); err != nil {
			return fmt.Errorf("line %d: %w", key.Line, err)
		}
	}
	return nil
}

// decodeDefinitions decodes a list of topics or consumer groups, which may be nil.
func decodeDefinitions[D manage.Definition](list *yaml.Node) (all []D, err error) {
	if list == nil {
		return nil, nil
	}
	all = make([]D, len(list.Content))
	for i, entry := range list.Content {
		err := eachKey(entry, func(key string, value *yaml.Node) error {
			items := []*yaml.Node{value}
			if value.Kind == yaml.SequenceNode {
				items = value.Content
			}
			var texts []string
			for _, item := range items {
				if item = resolve(item); item.Kind != yaml.ScalarNode {
					return fmt.Errorf("the value of %.40q must be text, a number or a list of these", key)
				}
				if !isNull(item) {
					texts = append(texts, item.Value)
				}
			}
			return manage.Set(&all[i], key, strings.Join(texts, ","))
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// encodeList converts API values to a YAML list in block style. It goes through JSON, so that the
// keys and their order are the API's.
func encodeList[T any](all []T) (*yaml.Node, error) {
	text, err := json.Marshal(append([]T{}, all...))
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return nodeFromJSON(d)
}

// nodeFromJSON converts the next JSON value to YAML.
func nodeFromJSON(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	n := &yaml.Node{Kind: yaml.MappingNode}
	switch token := token.(type) {
	case json.Number:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: token.String()}, nil
	case json.Delim:
		if token == '[' {
			n.Kind = yaml.SequenceNode
		}
		for d.More() {
			child, err := nodeFromJSON(d)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err = d.Token() // the closing bracket
		return n, err
	}
	return n, n.Encode(token)
}

// writeManifest writes lists in the order of keys.
func writeManifest(w io.Writer, keys []string, lists map[string]*yaml.Node) error {
	root := &yaml.Node{Kind: yaml.MappingNode}
	for _, key := range keys {
		if list := lists[key]; list != nil {
			root.Content = append(root.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, list)
		}
	}
	e := yaml.NewEncoder(w)
	e.SetIndent(2)
	return errors.Join(e.Encode(root), e.Close())
}
