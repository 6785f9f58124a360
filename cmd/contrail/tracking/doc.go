// Package tracking implements the commands that say what happened to messages: "contrail explain", "wait", "message",
// "flow", "reconcile" and "statements". They print the console's answers, and judge nothing themselves.
package tracking
