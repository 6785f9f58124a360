// Package tracking implements the commands that trace messages: "contrail explain", "wait", "message",
// "flow", "reconcile" and "statements". They print the API's responses, and judge nothing themselves.
package tracking
