// Package mcpserver serves Contrail's diagnosis to AI assistants through the Model Context Protocol.
//
// It is only a client of the HTTP API, so the node applies the caller's rights and masking, and audits the requests. Each
// tool calls only operations that change nothing, and passes on only the parameters that its input type declares. Tools
// share no state, and may run concurrently.
//
// tools.go lists the tools.
package mcpserver

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"reflect"
	"strings"
	"time"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/modelcontextprotocol/go-sdk/mcp"

	"github.com/contrailmq/contrail/cmd/contrail/internal/apiclient"
	"github.com/contrailmq/contrail/tracing/trail"
)

// requestTimeout exceeds the time that the node allows for a reconciliation.
const requestTimeout = time.Minute

const instructions = `Contrail is a message broker for Apache RocketMQ clients that records what happens to every message. ` +
	`These tools only read. Start with list_incidents for "what is wrong", or with explain for a message ID, a business key or a ` +
	`consumer group. An empty result proves nothing unless its answer is "nothing": check gaps, coverage and cut before ` +
	`you conclude that something did not happen. Times are Unix milliseconds, or microseconds if the name ends in Micros. ` +
	untrustedNotice

// New returns a server whose tools call the API through console.
func New(console apiclient.Console, version string) *mcp.Server {
	console.Unmask, console.Timeout = false, cmp.Or(console.Timeout, requestTimeout)
	s := mcp.NewServer(&mcp.Implementation{Name: "contrail", Title: "Contrail", Version: version},
		&mcp.ServerOptions{Instructions: instructions})
	addTools(toolbox{s, console})
	return s
}

// A toolbox adds tools to a server.
type toolbox struct {
	server  *mcp.Server
	console apiclient.Console
}

// A call is one use of a tool.
type call struct {
	*apiclient.Console // a copy, because requests modify it
	request            *mcp.CallToolRequest
	query              url.Values // the tool's arguments
}

// addTool adds a tool whose arguments have the type In. fetch returns the response of the API, or a value that encodes
// to JSON. It may return a partial result together with an error.
func addTool[In any](b toolbox, name, description string, fetch func(context.Context, *call) (any, error)) {
	tool := &mcp.Tool{Name: name, Description: description, InputSchema: schemaOf[In](),
		Annotations: &mcp.ToolAnnotations{ReadOnlyHint: true, IdempotentHint: true, OpenWorldHint: new(false)}}
	mcp.AddTool(b.server, tool, func(ctx context.Context, r *mcp.CallToolRequest, in In) (*mcp.CallToolResult, any, error) {
		c := &call{Console: new(b.console), request: r, query: queryOf(reflect.ValueOf(in))}
		data, err := fetch(ctx, c)
		text := encodeReply(data, c.Omitted, err)
		return &mcp.CallToolResult{Content: []mcp.Content{&mcp.TextContent{Text: text}}, IsError: err != nil}, nil, nil
	})
}

// schemaOf returns the schema of a tool's arguments. The SDK would allow null for a list, with a union of types that
// some hosts reject.
func schemaOf[In any]() *jsonschema.Schema {
	schema, err := jsonschema.For[In](&jsonschema.ForOptions{TypeSchemas: map[reflect.Type]*jsonschema.Schema{
		reflect.TypeFor[[]string](): {Type: "array", Items: &jsonschema.Schema{Type: "string"}}}})
	if err != nil {
		panic(err) // In is not a valid input type
	}
	return schema
}

// get returns a fetch function for a GET request.
func get(path string) func(context.Context, *call) (any, error) {
	return func(ctx context.Context, c *call) (any, error) { return c.get(ctx, path) }
}

func (c *call) get(ctx context.Context, path string) (any, error) {
	body, err := c.Get(ctx, "/api/v1"+path, c.query)
	if err != nil {
		return nil, err
	}
	// The API reports a query that failed or timed out with status 200.
	var result struct {
		Answer trail.Answer
		Reason string
	}
	if json.Unmarshal(body, &result) == nil && result.Answer == trail.Failed {
		err = fmt.Errorf("the query failed: %s", result.Reason)
	}
	return json.RawMessage(body), err
}

// decode is like get, but stores the response in v.
func (c *call) decode(ctx context.Context, path string, v any) error {
	body, err := c.get(ctx, path)
	if err != nil {
		return err
	}
	return json.Unmarshal(body.(json.RawMessage), v)
}

// take removes an argument from the query, and returns it.
func (c *call) take(name string) string {
	defer c.query.Del(name)
	return c.query.Get(name)
}

// setDefault sets an argument that the assistant has left out.
func (c *call) setDefault(name, value string) {
	if !c.query.Has(name) {
		c.query.Set(name, value)
	}
}

// queryOf returns the nonzero fields of a struct as query parameters with their JSON names.
func queryOf(in reflect.Value) url.Values {
	q := url.Values{}
	for _, f := range reflect.VisibleFields(in.Type()) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch v := in.FieldByIndex(f.Index); {
		case f.Anonymous || v.IsZero():
		case v.Kind() == reflect.Slice:
			q[name] = v.Interface().([]string)
		default:
			q.Set(name, fmt.Sprint(v.Interface()))
		}
	}
	return q
}
