package service

import "sync"

// nameLocks holds a mutex for each name that is in use. Changes to different topics or groups then run at the same time,
// and share log entries and registrations with the name servers. The zero value is ready to use.
type nameLocks struct {
	mu     sync.Mutex
	byName map[string]*nameLock
}

type nameLock struct {
	sync.Mutex
	users int // goroutines that hold it or wait for it; guarded by nameLocks.mu
}

// lock waits until no other goroutine holds the name.
func (l *nameLocks) lock(name string) (unlock func()) {
	l.mu.Lock()
	if l.byName == nil {
		l.byName = map[string]*nameLock{}
	}
	one := l.byName[name]
	if one == nil {
		one = new(nameLock)
		l.byName[name] = one
	}
	one.users++
	l.mu.Unlock()

	one.Lock()
	return func() {
		one.Unlock()
		l.mu.Lock()
		defer l.mu.Unlock()
		one.users--
		if one.users == 0 {
			delete(l.byName, name)
		}
	}
}
