package groups

import "time"

// fitness is the last verdict of package fitness.
type fitness struct {
	cause     string
	lastUnfit time.Time
}

// SetUnfit records why this node cannot work, or "" if it can. Only one goroutine may call it.
func (s *Set) SetUnfit(cause string, now time.Time) {
	if cause != "" || s.Unfit() != "" {
		s.fitness.Store(&fitness{cause, now})
	}
}

// Unfit returns the value of inspect.Node.Unfit.
func (s *Set) Unfit() string {
	if f := s.fitness.Load(); f != nil {
		return f.cause
	}
	return ""
}

// LastUnfit returns when this node was last unfit, and thus out of the routes, or the zero time.
func (s *Set) LastUnfit() time.Time {
	if f := s.fitness.Load(); f != nil {
		return f.lastUnfit
	}
	return time.Time{}
}
