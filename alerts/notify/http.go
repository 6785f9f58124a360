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

// Options configures a receiver.
type Options struct {
	Name    string            // unique among the receivers
	URL     string            // http or https
	Secret  []byte            // key for signing webhook requests; unsigned if empty
	Headers map[string]string // added to each request, for example for tokens
	Console string            // base URL of the console; "" omits links
	Cluster string
	Locale  catalog.Locale // language of titles, summaries and other text
	// Diagnose looks up the findings that are sent with an alert. If it is nil, none are.
	Diagnose Diagnoser
	Now      func() time.Time // defaults to time.Now
}

// Limits of one attempt.
const (
	dialTimeout      = 5 * time.Second
	responseTimeout  = 10 * time.Second
	maxResponseBytes = 512 // how much of a response body an error includes
)

// client does not follow redirects, so that notifications go only to the configured URLs.
var client = &http.Client{
	Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSHandshakeTimeout:   dialTimeout,
		ResponseHeaderTimeout: responseTimeout, MaxIdleConnsPerHost: 1, IdleConnTimeout: 2 * time.Minute,
		MaxResponseHeaderBytes: 16 << 10,
	},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// Address parses and validates a receiver's URL.
func Address(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	// The URL may contain a password, so the error does not include it.
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.Fragment != "" {
		return nil, errors.New("invalid URL: expected http://host:port/path or https://host/path")
	}
	return u, nil
}

// post sends a JSON body and returns an error unless the response has a 2xx status.
func (o *Options) post(ctx context.Context, to string, body []byte, headers map[string]string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return errors.New("cannot create a request for the receiver's URL")
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "contrail")
	for _, all := range []map[string]string{o.Headers, headers} {
		for name, value := range all {
			r.Header.Set(name, value)
		}
	}
	resp, err := client.Do(r)
	if err != nil {
		return withoutURL(err)
	}
	defer resp.Body.Close()
	excerpt, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	switch {
	case resp.StatusCode >= 200 && resp.StatusCode < 300:
		return nil
	case resp.StatusCode >= 300 && resp.StatusCode < 400:
		return fmt.Errorf("receiver returned %s: redirects are not followed, so configure the final URL",
			resp.Status)
	}
	return fmt.Errorf("receiver returned %s: %s", resp.Status, strings.ToValidUTF8(strings.TrimSpace(string(excerpt)), "?"))
}

// withoutURL removes the URL, which may contain a secret, from an error.
func withoutURL(err error) error {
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
