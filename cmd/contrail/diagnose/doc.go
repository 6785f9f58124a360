// Package diagnose implements the commands that find problems and their causes: "contrail findings", "application",
// "client", "review", "compare", "changes", "map" and "mcp". They print the API's responses, and judge nothing themselves.
package diagnose
