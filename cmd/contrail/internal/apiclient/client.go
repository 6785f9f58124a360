// Package apiclient is a client for the HTTP API of a running node's console.
//
// Except for downloads and jobs, responses are limited in time and size. An error response becomes an error
// that includes the reason and the suggested next step.
package apiclient

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/operations/admin"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/ui/api"
)

// Limits for one call.
const (
	timeout          = 30 * time.Second
	maxResponseBytes = 64 << 20
)

// UnmaskUsage is the help text of the flag for Console.Unmask.
const UnmaskUsage = "show the values that masking rules hide; needs the right, and is audited"

// Console is a client for one node's console.
type Console struct {
	Server string
	// Timeout limits Get and Post. The default is 30 seconds.
	Timeout time.Duration
	// OnProgress, if set, makes Get and Post request a job, to which Timeout does not apply. It is called with each
	// progress report, and finally with nil.
	OnProgress func(*api.JobProgress)
	// Language is the language of the text in responses: en, zh or a tag such as zh-CN. "" means English.
	Language string
	// Unmask asks for the values that masking rules hide.
	Unmask bool
	// SendsSecret says that the requests contain a secret, and so must be encrypted even if they have no credentials.
	SendsSecret bool
	// Omitted lists the broker groups missing from the last response because the node reaches no
	// replica of them.
	Omitted string
	// Migrating reports whether the last response came from a cluster that shares its clients with Apache RocketMQ.
	Migrating bool
	// Node identifies the node that sent the last response.
	Node inspect.NodeID
}

// Locale returns the locale for text that a command renders itself. It ignores an invalid Language, because requests
// report that error.
func (c *Console) Locale() catalog.Locale {
	l, _ := catalog.ParseLanguage(c.Language)
	l.Zone = time.Local
	return l
}

// apiError is an error response from the console.
type apiError struct {
	problem api.Problem
	status  int
}

func (r *apiError) Error() string {
	next := r.problem.Next
	if c := r.problem.Choice; c != nil {
		next = "pass it with --" + c.Field
	}
	return fmt.Sprintf("%s: %s (%s)", r.problem.Title, r.problem.Detail, next)
}

// NotFound reports whether the console responds to path with a 404 API error. It returns false for any
// other failure.
func (c *Console) NotFound(ctx context.Context, path string) bool {
	_, err := c.Get(ctx, path, nil)
	return Status(err) == http.StatusNotFound
}

// Status returns the HTTP status of an API error, and 0 for any other error.
func Status(err error) int {
	if r, ok := errors.AsType[*apiError](err); ok {
		return r.status
	}
	return 0
}

// WarnOmitted prints a warning if the last response covered only some of the broker groups.
func (c *Console) WarnOmitted(w io.Writer) {
	if c.Omitted != "" {
		fmt.Fprintf(w, "warning: this node reaches no replica of %q, so the topics, backlog and dead "+
			"letters there are left out; see contrail cluster status\n", c.Omitted)
	}
}

// GetJSON is like Get, but decodes the response into v.
func (c *Console) GetJSON(ctx context.Context, path string, query url.Values, v any) error {
	b, err := c.Get(ctx, path, query)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// PostJSON is like Post, but decodes the response into v.
func (c *Console) PostJSON(ctx context.Context, path string, body, v any) error {
	b, err := c.Post(ctx, path, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(b, v)
}

// Get sends a GET request and returns the response body.
func (c *Console) Get(ctx context.Context, path string, query url.Values) ([]byte, error) {
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return c.do(ctx, http.MethodGet, path, nil)
}

// Post sends body as JSON in a POST request and returns the response body.
func (c *Console) Post(ctx context.Context, path string, body any) ([]byte, error) {
	b, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	return c.do(ctx, http.MethodPost, path, bytes.NewReader(b))
}

func (c *Console) do(ctx context.Context, method, path string, body io.Reader) ([]byte, error) {
	if c.OnProgress != nil {
		return c.runJob(ctx, method, path, body)
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Timeout, timeout))
	defer cancel()
	resp, err := c.open(ctx, method, path, body)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
}

// Download copies a response of any size to w and returns its trailer. Only ctx limits how long it takes.
func (c *Console) Download(ctx context.Context, path string, query url.Values, w io.Writer) (http.Header, error) {
	resp, err := c.open(ctx, http.MethodGet, path+"?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return resp.Trailer, err
}

// open sends a request and returns the response if its status is 200.
func (c *Console) open(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	return c.openAccepting(ctx, method, path, body, "")
}

// openAccepting is like open, but sets the Accept header to mediaType if that is not empty.
func (c *Console) openAccepting(ctx context.Context, method, path string, body io.Reader, mediaType string) (*http.Response, error) {
	as := admin.CurrentIdentity.Load()
	signed := as != nil && as.User.AccessKey != ""
	hasToken := as != nil && as.Token != ""
	address, err := c.baseURL(as.HasCredentials(), as.Verifying() != nil)
	if err != nil {
		return nil, err
	}
	address += path
	req, err := http.NewRequestWithContext(ctx, method, address, body)
	if err != nil {
		return nil, fmt.Errorf("--server %q: %w", c.Server, err)
	}
	if c.Unmask {
		q := req.URL.Query()
		q.Set(api.UnmaskParam, "1")
		req.URL.RawQuery = q.Encode()
	}
	if c.Language != "" {
		if _, err := catalog.ParseLanguage(c.Language); err != nil {
			return nil, fmt.Errorf("--lang or CONTRAIL_LANG: %w", err)
		}
		req.Header.Set(api.LanguageHeader, c.Language)
	}
	req.Header.Set("User-Agent", api.CommandAgent)
	if mediaType != "" {
		req.Header.Set("Accept", mediaType)
	}
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if signed {
		req.SetBasicAuth(as.User.AccessKey, as.User.SecretKey)
	} else if hasToken {
		req.Header.Set("Authorization", "Bearer "+as.Token)
	}
	resp, err := send(req, as.Verifying(), as.HasCredentials() || c.SendsSecret)
	if err != nil {
		return nil, err
	}
	c.Migrating = resp.Header.Get(api.MigrationHeader) != ""
	c.Node = inspect.NodeID(resp.Header.Get(api.NodeHeader))
	c.Omitted = resp.Header.Get(api.OmittedHeader)
	if resp.StatusCode == http.StatusOK {
		return resp, nil
	}
	defer resp.Body.Close()
	var p api.Problem
	if json.NewDecoder(io.LimitReader(resp.Body, maxResponseBytes)).Decode(&p) == nil && p.Title != "" {
		return nil, &apiError{p, resp.StatusCode}
	}
	return nil, fmt.Errorf("%s returned %s", address, resp.Status)
}
