package notify

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// Shorter parts of a URL or a header are taken for ordinary words rather than tokens.
const (
	minTokenBytes     = 6
	minPathTokenBytes = 16
)

// excerpt returns the start of a server's response for use in an error. Servers and proxies may repeat the request in
// their response, so it hides the secret and whatever could be a token in the headers or in the request's URL.
func (o *Options) excerpt(requestURL, text string) string {
	secrets := []string{string(o.Secret)}
	add := func(minBytes int, values ...string) {
		for _, v := range values {
			if len(v) >= minBytes {
				secrets = append(secrets, v, url.QueryEscape(v))
			}
		}
	}
	for _, value := range o.Headers {
		add(minTokenBytes, strings.Fields(value)...)
	}
	if u, err := url.Parse(requestURL); err == nil {
		password, _ := u.User.Password()
		add(1, password)
		add(minPathTokenBytes, strings.Split(u.Path, "/")...)
		for _, values := range u.Query() {
			add(minTokenBytes, values...)
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may contain another
	for _, s := range secrets {
		if s != "" {
			text = strings.ReplaceAll(text, s, "xxxxx")
		}
	}
	return inspect.Cut(strings.ToValidUTF8(strings.TrimSpace(text), "?"), maxResponseBytes)
}
