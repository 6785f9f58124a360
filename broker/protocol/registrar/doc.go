// Package registrar keeps a broker registered with its name servers, which may be in this process
// (Local) or elsewhere (Remote).
//
// It registers every 30 s, and sends the full topic list if it has changed. It detects a restarted
// name server within about a second. Topic changes are sent immediately, so that a new topic has a
// route by the time its creation is acknowledged. Leadership changes are also sent immediately.
//
// An unreachable name server delays the broker by at most a second, and gets a full registration
// when it returns. Each name server has its own goroutine, so updates reach it in order. Changed
// and SetID may be called from any goroutine.
package registrar
