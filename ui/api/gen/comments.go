package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
)

const module = "github.com/contrailmq/contrail/"

// readComments parses the Go package in dir and returns the comments of its types and struct fields, keyed by "Type"
// and "Type.Field". A field's comment may be above it or at the end of its line.
func readComments(dir string) (map[string]string, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	comments := map[string]string{}
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			if d, ok := decl.(*ast.GenDecl); ok && d.Tok == token.TYPE {
				addComments(comments, d)
			}
		}
	}
	return comments, nil
}

func addComments(comments map[string]string, decl *ast.GenDecl) {
	for _, spec := range decl.Specs {
		t := spec.(*ast.TypeSpec)
		doc := t.Doc
		if len(decl.Specs) == 1 && doc == nil {
			doc = decl.Doc
		}
		comments[t.Name.Name] = oneLine(doc.Text())
		s, ok := t.Type.(*ast.StructType)
		if !ok {
			continue
		}
		for _, field := range s.Fields.List {
			for _, name := range field.Names {
				comments[t.Name.Name+"."+name.Name] = oneLine(field.Doc.Text() + field.Comment.Text())
			}
		}
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// withAPIName replaces the Go name that starts a comment with the name that API users see.
func withAPIName(comment, goName, apiName string) string {
	for _, article := range []string{"", "A ", "An "} {
		if rest, ok := strings.CutPrefix(comment, article+goName+" "); ok {
			return apiName + " " + rest
		}
	}
	return comment
}
