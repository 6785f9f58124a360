// Package admin sends administrative requests to brokers. The commands and the console both use it.
//
// A Client manages a cluster through the address of any node. Error responses are returned as a *BrokerError with the
// response code. Set CurrentIdentity before sending any request. The package starts no goroutines.
package admin
