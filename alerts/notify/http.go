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
	"regexp"
	"slices"
	"time"
)

// Limits of one attempt.
const (
	dialTimeout      = 5 * time.Second
	responseTimeout  = 10 * time.Second
	maxReadBytes     = 8 << 10 // how much of a response body is read
	maxResponseBytes = 512     // how much of a response an error includes
)

// contentStatuses are those with which a server or a firewall can reject a request for its body.
var contentStatuses = []int{http.StatusBadRequest, http.StatusForbidden, http.StatusNotAcceptable, http.StatusConflict,
	http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity, http.StatusUnavailableForLegalReasons}

var headerName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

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

// parseHTTPURL parses and validates a receiver's URL.
func parseHTTPURL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	// The URL may contain a password, so the error does not include it.
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.Fragment != "" {
		return nil, errors.New("invalid URL: expected http://host:port/path or https://host/path")
	}
	return u, nil
}

// response is the start of a receiver's response.
type response struct {
	header http.Header
	body   []byte
}

// post sends a JSON body and returns an error unless the response has a 2xx status. It returns the response, if there
// is one, even with an error.
func (o *Options) post(ctx context.Context, to string, body []byte, headers map[string]string) (response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return response{}, errors.New("cannot create a request for the receiver's URL")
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
		return response{}, withoutURL(err)
	}
	defer resp.Body.Close()
	got := response{header: resp.Header}
	got.body, _ = io.ReadAll(io.LimitReader(resp.Body, maxReadBytes))
	switch {
	case resp.StatusCode >= 200 && resp.StatusCode < 300:
		return got, nil
	case resp.StatusCode >= 300 && resp.StatusCode < 400:
		return got, fmt.Errorf("receiver returned %s: redirects are not followed, so configure the final URL",
			resp.Status)
	}
	err = fmt.Errorf("receiver returned %s: %s", resp.Status, o.excerpt(to, string(got.body)))
	if slices.Contains(contentStatuses, resp.StatusCode) {
		return got, rejection{err}
	}
	return got, err
}

// withoutURL removes the URL, which may contain a secret, from an error.
func withoutURL(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}
