package engine

import (
	"fmt"
	"time"
)

// ProbeSignals opens engine connections, runs a query, and then dereferences nil on a new goroutine.
func ProbeSignals(library, data string, recovering bool) (string, error) {
	lib, err := openLibrary(library)
	if err != nil {
		return "", err
	}
	for range 3 {
		conn, err := lib.connect([]string{"--path=" + data})
		if err != nil {
			return "", err
		}
		if err := (&session{conn: conn}).exec("SELECT sum(number) FROM numbers(1000000)"); err != nil {
			return "", err
		}
	}
	said := make(chan string)
	go func() {
		if recovering {
			defer func() { said <- fmt.Sprint(recover()) }()
		}
		var nothing *summary
		nothing.rowsRead++
	}()
	return <-said, nil
}

// WithPings makes the supervisor detect a hung engine sooner.
func (o Options) WithPings(every, timeout time.Duration) Options {
	o.pings = pings{every: every, timeout: timeout, missed: 2, cpuWaits: cpuWaits}
	return o
}

// WithCPUWaits replaces the kernel's statistics of how long the child's threads waited for a CPU.
func (o Options) WithCPUWaits(f func(pid int) map[string]time.Duration) Options {
	o.pings.cpuWaits = f
	return o
}
