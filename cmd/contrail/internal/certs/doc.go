// Package certs loads a node's TLS certificates, replaces them when their files change, and verifies the certificates
// of other nodes.
//
// A Source holds a certificate, its key and optionally a set of trusted CAs. The three are validated and replaced
// together, so a handshake never sees a certificate with the wrong key. If the files are invalid, the Source keeps what
// it has and reports the problem in its Status. A reload affects only later handshakes.
//
// Set.Watch starts the only goroutine. A Source is safe for concurrent use.
package certs
