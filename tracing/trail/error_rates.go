package trail

import "context"

// A RecentError counts the messages for which one error was reported, whatever became of them.
type RecentError struct {
	Topic, Service string
	Group          string // empty if the reports name none
	ID             string
	Messages       int64
}

// An ErrorRateQuery asks how often a service has reported an error among the messages of a topic that it has handled for a group.
type ErrorRateQuery struct {
	Topic, Service, Group string
	Error                 *HandlerError
	FromMicros            int64
	FineFromMicros        int64 // periods last 10 s from this time on, and a minute before it
}

// An ErrorRate counts the messages whose spans arrived in one period.
type ErrorRate struct {
	FromMicros int64
	LastMicros int64 // when the newest report of the error arrived; 0 if there is none
	Messages   int64
	WithError  int64
	WithAlike  int64 // with another error of the same type in the same file
}

// ErrorRates queries the frequency of errors. Both methods ignore the exceptions that Spring's starter has logged, because those
// messages were not acknowledged.
type ErrorRates interface {
	// RecentErrors returns the errors of at least minMessages messages since a time, the most frequent first.
	RecentErrors(ctx context.Context, fromMicros int64, minMessages, limit int) ([]RecentError, error)
	// ErrorRate returns the periods that have reports, the oldest first.
	ErrorRate(ctx context.Context, q ErrorRateQuery) ([]ErrorRate, error)
}
