// Command contrail is the Contrail server and its command-line client. "contrail serve" runs the
// name server, the broker and the console, in one process or separately. The other commands manage
// a running cluster, send and read messages, or inspect a node's files offline.
//
// This package only lists the commands. Each direct subdirectory defines those of one subject, with
// their help and examples. Below internal, cli has their shared code, node assembles a server, and
// config reads its settings.
package main
