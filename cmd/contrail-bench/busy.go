package main

import (
	"os"
	"os/exec"
	"strconv"
	"time"
)

// busyPeriod is the cycle of a busy process. It matches the interval at which rows are sent to the trail engine
// (ship.Options.Linger).
const busyPeriod = 700 * time.Millisecond

// withBusyProcess runs f while another process uses a share of a core. If share is 0, it only runs f.
func withBusyProcess(share float64, f func() (window, error)) (window, error) {
	if share == 0 {
		return f()
	}
	self, err := os.Executable()
	if err != nil {
		return window{}, err
	}
	c := exec.Command(self, "busy", strconv.FormatFloat(share, 'f', -1, 64))
	if err := c.Start(); err != nil {
		return window{}, err
	}
	defer func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	}()
	return f()
}
