// Package call has a [Call], which is one request of the API, with the sources as its user may see them: restricted by package teams,
// and masked by package masked. It also has the inputs and outputs of handlers, their permission checks, and the limits on what runs
// at the same time.
//
// A Call belongs to its request's goroutine. [Shared] is safe for concurrent use.
package call
