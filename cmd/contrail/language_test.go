package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/ui/api"
)

func TestLanguageFlagAndVariable(t *testing.T) {
	headers := make(chan string, 4)
	console := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		headers <- r.Header.Get(api.LanguageHeader)
		_, _ = io.WriteString(w, `{"changes":[{"kind":"left","client":"b-1@7","count":1}]}`)
	}))
	defer console.Close()
	for _, c := range []struct{ variable, flag, header, want string }{
		{"", "--limit=1", "", "b-1 left"}, {"zh_CN.UTF-8", "--limit=1", "zh_CN.UTF-8", "b-1 离开"},
		{"zh", "--lang=en", "en", "b-1 left"},
	} {
		t.Setenv("CONTRAIL_LANG", c.variable)
		out, err := command("changes", "--server", console.URL, c.flag)
		if err != nil || <-headers != c.header || !strings.Contains(out, c.want) {
			t.Errorf("%+v: got %q, %v", c, out, err)
		}
	}
	_, err := command("changes", "--server", console.URL, "--lang=fr")
	if err == nil || !strings.Contains(err.Error(), "must be en or zh") {
		t.Errorf("got %v", err)
	}
}
