// Package backend implements the interfaces of package server on a running node. It translates between the API's types and the
// broker's, and starts no goroutine that outlives a request by more than that request's timeout.
package backend
