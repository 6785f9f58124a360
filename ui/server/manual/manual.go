// Package manual renders the pages of the manual as HTML. All of its links are relative, so they work below any path prefix.
package manual

import (
	"bytes"
	"cmp"
	_ "embed"
	"fmt"
	"html/template"
	"net/url"
	"path"
	"regexp"
	"strings"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"
	"github.com/yuin/goldmark/v2/text"
)

//go:embed page.html
var layout string

type page struct {
	Title, Language string
	Root            string // the relative URL of the manual's top directory
	Sections        []section
	Body            template.HTML
}

type section struct{ ID, Title string }

// Render converts a Markdown page to an HTML document. name is its path in the manual.
func Render(name string, source []byte) ([]byte, error) {
	p := page{Language: "en", Root: "./" + strings.Repeat("../", strings.Count(name, "/"))}
	if strings.HasPrefix(name, "zh/") {
		p.Language = "zh-CN"
	}
	doc := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(source)
	seen := map[string]int{}
	for _, h := range find[*ast.Heading](doc) {
		title := plainText(h, source)
		id := anchor(title, seen)
		h.SetAttribute("id", text.NewMultiLineValue(id, text.IdentityDecoder))
		p.Title = cmp.Or(p.Title, title)
		if h.Level == 2 {
			p.Sections = append(p.Sections, section{id, title})
		}
	}
	for _, link := range find[*ast.Link](doc) {
		p.rewrite(link, path.Dir(name), source)
	}
	var body, out bytes.Buffer
	renderer := html.New(html.WithExtensions(extension.NewTableHTMLRenderer()))
	if err := renderer.Render(&body, source, doc); err != nil {
		return nil, err
	}
	p.Body = template.HTML(body.String()) // the renderer escapes text and drops raw HTML
	t, err := template.New("").Parse(layout)
	if err == nil {
		err = t.Execute(&out, p)
	}
	return out.Bytes(), err
}

// find returns the nodes of type T below parent, in document order.
func find[T ast.Node](parent ast.Node) (all []T) {
	for n := parent.FirstChild(); n != nil; n = n.NextSibling() {
		if match, ok := n.(T); ok {
			all = append(all, match)
		}
		all = append(all, find[T](n)...)
	}
	return all
}

// plainText returns the words below parent without their markup.
func plainText(parent ast.Node, source []byte) string {
	var words strings.Builder
	for _, n := range find[ast.Node](parent) {
		switch n := n.(type) {
		case *ast.Text:
			words.WriteString(n.Value.Value(source))
		case *ast.CodeSpan:
			words.WriteString(n.Value.Value(source))
		}
	}
	return words.String()
}

var punctuation = regexp.MustCompile(`[^\pL\pN_ -]`)

// anchor returns the ID that GitHub gives a heading, because the manual's links are written for those.
func anchor(title string, seen map[string]int) string {
	id := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-")
	seen[id]++
	if seen[id] > 1 {
		return fmt.Sprintf("%s-%d", id, seen[id]-1)
	}
	return id
}

// rewrite points a link at the console's copy of its target. A link to the rest of the repository becomes plain text.
func (p *page) rewrite(link *ast.Link, dir string, source []byte) {
	to, err := url.Parse(link.Destination.Value(source))
	if err != nil || to.IsAbs() {
		return
	}
	switch target := path.Join(dir, to.Path); {
	case target == "../ui/api/openapi.json":
		link.Destination = text.NewSingleLineValue(p.Root+"../api/v1/openapi.json", text.IdentityDecoder)
	case strings.HasPrefix(target, ".."), strings.HasPrefix(target, "examples/"): // the examples are not embedded
		parent := link.Parent()
		for link.HasChildren() {
			parent.InsertBefore(link, link.FirstChild())
		}
		parent.RemoveChild(link)
	default:
		to.Path = strings.TrimSuffix(to.Path, ".md")
		link.Destination = text.NewSingleLineValue(to.String(), text.IdentityDecoder)
	}
}
