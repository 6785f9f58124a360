// Package yamlfile parses the YAML files that people write, and names the cause and the line of an error.
//
// Any part of a damaged file may be a secret, so no message of this package quotes the file. Text that YAML rejects is
// accepted only if it has one possible meaning: a Markdown fence around the whole file, and comments that are not UTF-8.
// The package does no I/O and starts no goroutines.
package yamlfile

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/parse"
)

// A Document is the first document of a file.
type Document struct {
	Root *yaml.Node // nil if the file has only comments
	Text string     // the file as UTF-8, with its original line numbers
	// Rest is an error if the file continues after the document. It wraps ErrSecondDocument if the rest is valid YAML.
	Rest error
}

// ErrSecondDocument reports text after a line of three hyphens.
var ErrSecondDocument = errors.New("the file has a second document after ---, but must have only one YAML document")

var (
	wholeFence = regexp.MustCompile("(?is)^(\\s*)```[ \t]*(?:ya?ml)?[ \t]*(\r?\n.*\n)```\\s*$")
	// escapedPath matches a Windows path whose first backslash has become a control character, as in "C:\temp". Text
	// with a space, such as a description, may mean the escape.
	escapedPath = regexp.MustCompile(`^([A-Za-z]:|\.\.?)[\x00-\x1f\x{85}\x{a0}\x{2028}\x{2029}]\w[^ ]*$`)
)

// Read parses a file and passes its document to decode. A mistake such as a full-width colon often leaves valid YAML
// with another meaning, so Read also explains the errors of decode that name a line, as in "line 3: ...". The error has
// one line for each problem, and the caller adds the file's name.
func Read(file []byte, decode func(Document) error) error {
	original := wholeFence.ReplaceAllString(parse.Text(file), "$1$2")
	doc := Document{Text: strings.ToValidUTF8(original, "\ufffd")}
	d := yaml.NewDecoder(strings.NewReader(doc.Text))
	var first yaml.Node
	if err := d.Decode(&first); err != nil && !errors.Is(err, io.EOF) {
		return explainSyntax(doc.Text, err)
	}
	if len(first.Content) > 0 {
		doc.Root, doc.Rest = first.Content[0], checkRest(d, doc.Text)
	}
	if err := checkValues(&first, !utf8.ValidString(original)); err != nil {
		return err
	}
	if err := decode(doc); err != nil {
		return Explain(doc.Text, err)
	}
	return nil
}

// checkRest returns an error unless the decoder has only empty documents left.
func checkRest(d *yaml.Decoder, text string) error {
	for {
		var next yaml.Node
		switch err := d.Decode(&next); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return explainSyntax(text, err)
		case next.Content[0].ShortTag() != "!!null":
			return fmt.Errorf("line %d: %w", next.Line, ErrSecondDocument)
		}
	}
}

// checkValues rejects the first value that is valid YAML, but cannot be what its author typed.
func checkValues(n *yaml.Node, hadInvalidBytes bool) error {
	if hadInvalidBytes && strings.ContainsRune(n.Value, utf8.RuneError) {
		return fmt.Errorf("line %d: %s", n.Line, notUTF8)
	}
	if n.Style&yaml.DoubleQuotedStyle != 0 && escapedPath.MatchString(n.Value) {
		return fmt.Errorf("line %d: %s", n.Line, backslashInQuotes)
	}
	for _, child := range n.Content {
		if err := checkValues(child, hadInvalidBytes); err != nil {
			return err
		}
	}
	return nil
}
