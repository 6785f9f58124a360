package web

import (
	"io/fs"
	"strings"
	"testing"
)

func TestThereIsAlwaysAPage(t *testing.T) {
	files, err := FS()
	if err != nil {
		t.Fatal(err)
	}
	if page, err := fs.ReadFile(files, "index.html"); err != nil || !strings.Contains(string(page), "/assets/index-") {
		t.Fatalf("index.html does not load the console: %s, %v", page, err)
	}
}
