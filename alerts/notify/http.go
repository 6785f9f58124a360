package notify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Options say whom to tell.
type Options struct {
	Name    string            // unique among the receivers
	URL     string            // http or https
	Secret  []byte            // signs what a webhook gets; empty: it is not signed
	Headers map[string]string // of each request, for tokens
	Console string            // what the console's addresses begin with; "": there are no links
	Cluster string
	Locale  catalog.Locale // of titles, summaries and other text for people
	// Diagnose looks up the findings that are sent with an alert. If it is nil, none are.
	Diagnose Diagnoser
	Now      func() time.Time // nil: the real clock
}

// Limits of one try.
const (
	dialFor    = 5 * time.Second
	answerFor  = 10 * time.Second
	answerRead = 512 // bytes of an answer that go into an error
)

// client follows no redirect: where a receiver is, only the configuration says.
var client = &http.Client{
	Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: dialFor}).DialContext,
		TLSHandshakeTimeout:   dialFor,
		ResponseHeaderTimeout: answerFor, MaxIdleConnsPerHost: 1, IdleConnTimeout: 2 * time.Minute,
		MaxResponseHeaderBytes: 16 << 10,
	},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// Address checks a receiver's address.
func Address(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	// the text may hold a password: it is not repeated
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.Fragment != "" {
		return nil, errors.New("no address; possible are http://host:port/path and https://host/path")
	}
	return u, nil
}

// post sends JSON and wants an answer from 200 to 299.
func (o *Options) post(ctx context.Context, to string, body []byte, headers map[string]string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return errors.New("no request can be made of its address")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "contrail")
	for _, all := range []map[string]string{o.Headers, headers} {
		for name, value := range all {
			r.Header.Set(name, value)
		}
	}
	a, err := client.Do(r)
	if err != nil {
		return withoutAddress(err)
	}
	defer a.Body.Close()
	said, _ := io.ReadAll(io.LimitReader(a.Body, answerRead))
	switch {
	case a.StatusCode >= 200 && a.StatusCode < 300:
		return nil
	case a.StatusCode >= 300 && a.StatusCode < 400:
		return fmt.Errorf("it answers %s: redirects are not followed, name its real address in the configuration",
			a.Status)
	}
	return fmt.Errorf("it answers %s: %s", a.Status, strings.ToValidUTF8(strings.TrimSpace(string(said)), "?"))
}

// withoutAddress takes the address, which may hold a secret, out of an error.
func withoutAddress(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		return u.Err
	}
	return err
}

func (o *Options) now() time.Time {
	if o.Now != nil {
		return o.Now()
	}
	return time.Now()
}
