// Package integration tests the whole product with the official RocketMQ clients, on single nodes and on clusters.
//
// The integration tag selects the tests that use the current version of each client. The exhaustive tag selects the
// other client versions and the longer tests.
package integration
