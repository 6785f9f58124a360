// Command contrail is the Contrail server and its command-line client. "contrail serve" runs the
// name server, the broker and the console, in one process or separately. The other commands manage
// a running cluster, send and read messages, or inspect a node's files offline.
//
// This package and its direct subdirectories define the commands. The code behind them is below
// internal: node (the server), cluster (state shared by all nodes), config (settings), admin (a
// client for the broker port) and apiclient (a client for the HTTP API).
package main
