// Package flows holds the acceptance test of flows. Ten applications with the official Go client, which were written without sight of
// the code that discovers flows, record what caused each of their messages. `make flows` checks a node's answers against that ledger.
package flows
