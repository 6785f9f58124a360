package limitlog

import (
	"log/slog"
	"slices"
	"sync"
	"time"
)

const (
	maxKinds = 256 // number of keys tracked separately
	others   = ""  // key shared by all further keys
)

// Log is a rate-limited logger.
type Log struct {
	log    *slog.Logger
	prefix string

	mu    sync.Mutex
	kinds map[string]*kind
}

type kind struct {
	last       time.Time
	suppressed int // messages suppressed since the last one logged
}

// New returns a Log that writes to log and prepends prefix to each message.
func New(log *slog.Logger, prefix string) *Log {
	return &Log{log: log, prefix: prefix, kinds: map[string]*kind{}}
}

// Warn logs a warning, at most once per interval every for each key. If earlier warnings were
// suppressed, their count is added as the "suppressed" attribute.
func (l *Log) Warn(key string, every time.Duration, msg string, args ...any) {
	suppressed, due := l.due(key, every, time.Now())
	if !due {
		return
	}
	if suppressed > 0 {
		args = append(slices.Clip(args), "suppressed", suppressed)
	}
	l.log.Warn(l.prefix+msg, args...)
}

func (l *Log) due(key string, every time.Duration, now time.Time) (suppressed int, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dueLocked(key, every, now)
}

func (l *Log) dueLocked(key string, every time.Duration, now time.Time) (suppressed int, due bool) {
	k := l.kinds[key]
	if k != nil && now.Sub(k.last) < every {
		k.suppressed++
		return 0, false
	}
	if k == nil && len(l.kinds) >= maxKinds && key != others {
		return l.dueLocked(others, every, now)
	}
	if k == nil {
		k = &kind{}
		l.kinds[key] = k
	}
	suppressed = k.suppressed
	k.last, k.suppressed = now, 0
	return suppressed, true
}
