// Package inspect defines the types in which the broker reports its state to the console, the CLI,
// metrics and tests. Package broker/service fills them in.
//
// Unless a field says otherwise, times are Unix milliseconds and offsets are queue offsets. Many of
// these types appear in the HTTP API, so their names are OpenAPI schema names and their comments
// become the schema descriptions.
package inspect
