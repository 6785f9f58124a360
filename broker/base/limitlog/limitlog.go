package limitlog

import (
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	maxKeys     = 256 // number of keys tracked separately
	overflowKey = ""  // key shared by all further keys
)

// Log is a rate-limited logger.
type Log struct {
	log    *slog.Logger
	prefix string

	mu   sync.Mutex
	keys map[string]*keyState
}

type keyState struct {
	last       time.Time
	suppressed int // messages suppressed since the last one logged
}

// New returns a Log that writes to log and prepends prefix to each message.
func New(log *slog.Logger, prefix string) *Log {
	return &Log{log: log, prefix: prefix, keys: map[string]*keyState{}}
}

// Warn logs a warning, at most once per interval for each key. If earlier warnings were suppressed, their count is
// added as the "suppressed" attribute.
func (l *Log) Warn(key string, interval time.Duration, msg string, args ...any) {
	suppressed, due := l.due(key, interval, time.Now())
	if !due {
		return
	}
	if suppressed > 0 {
		args = append(slices.Clip(args), "suppressed", suppressed)
	}
	l.log.Warn(l.prefix+msg, args...)
}

func (l *Log) due(key string, interval time.Duration, now time.Time) (suppressed int, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dueLocked(key, interval, now)
}

func (l *Log) dueLocked(key string, interval time.Duration, now time.Time) (suppressed int, due bool) {
	k := l.keys[key]
	if k != nil && now.Sub(k.last) < interval {
		k.suppressed++
		return 0, false
	}
	if k == nil && len(l.keys) >= maxKeys && key != overflowKey {
		return l.dueLocked(overflowKey, interval, now)
	}
	if k == nil {
		k = &keyState{}
		l.keys[key] = k
	}
	suppressed = k.suppressed
	k.last, k.suppressed = now, 0
	return suppressed, true
}
