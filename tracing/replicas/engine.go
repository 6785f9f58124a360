package replicas

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/contrailmq/contrail/tracing/engine"
	"github.com/contrailmq/contrail/tracing/telemetry"
	"github.com/contrailmq/contrail/tracing/trail"
)

const (
	engineRetryInterval = time.Minute
	engineDialWait      = 3 * time.Second       // how long a dial waits for a starting engine
	enginePollInterval  = 20 * time.Millisecond // how often a starting engine is checked
)

// engineDirName is the directory of the embedded engine, in the trail's directory.
const engineDirName = "engine"

const errEngineStarting = trail.Starting("the embedded engine is starting")

func (t *Set) setNoEngineReason(reason error) { t.noEngineReason.Store(&reason) }

// usableEngine returns the embedded engine if it is up and admitted, or else the reason why not.
func (t *Set) usableEngine() (*engine.Engine, error) {
	e := t.engine.Load()
	if e == nil {
		return nil, *t.noEngineReason.Load()
	}
	switch up, reason := e.Up(); {
	case !up && reason != engine.Starting:
		return nil, fmt.Errorf("%w: %s", engine.ErrDown, reason)
	case !up || int64(e.Starts()) != t.admitted.Load():
		return nil, *t.noEngineReason.Load()
	}
	return e, nil
}

// dial connects to the embedded engine, or returns the reason why it is not running.
func (t *Set) dial(ctx context.Context) (net.Conn, error) {
	for end := time.Now().Add(engineDialWait); ; {
		e, err := t.usableEngine()
		if err == nil {
			return e.Dial(ctx)
		}
		if t.engine.Load() == nil || time.Now().After(end) {
			return nil, err
		}
		select {
		case <-time.After(enginePollInterval):
		case <-ctx.Done():
			return nil, fmt.Errorf("%w (%w)", err, context.Cause(ctx))
		}
	}
}

// startEngine downloads the engine's library if necessary, and supervises the engine.
func (t *Set) startEngine(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	sockets, socketErr := t.socketDir() // not in the goroutine, because it may call onClose
	var wg sync.WaitGroup
	wg.Go(func() {
		for ctx.Err() == nil {
			err := socketErr
			if err == nil {
				err = t.launchEngine(ctx, sockets)
			}
			if err == nil {
				err = t.keeper.run(ctx)
				if ctx.Err() != nil {
					return
				}
				t.setNoEngineReason(errEngineStarting)
				_ = t.engine.Swap(nil).Close() // its data is gone or unusable
				t.admitted.Store(0)
				if err != nil {
					err = t.keeper.setAside(ctx, err)
				}
			}
			if err == nil || ctx.Err() != nil {
				continue
			}
			t.setNoEngineReason(fmt.Errorf("the embedded engine cannot start: %w", err))
			t.o.Log.Error("cannot start the trail engine; the broker continues, and the trail will catch up from the log", "err", err)
			if errors.Is(err, engine.ErrPlatform) || errors.Is(err, engine.ErrOldCPU) {
				return
			}
			select {
			case <-time.After(engineRetryInterval):
			case <-ctx.Done():
			}
		}
	})
	t.onClose(func() error {
		cancel()
		wg.Wait()
		e := t.engine.Load()
		if e == nil {
			return nil
		}
		_, unusable := t.usableEngine()
		err := e.Close()
		if unusable == nil { // otherwise the new parts are not verified
			if err := t.keeper.files.Update(); err != nil {
				t.o.Log.Warn("cannot update the inventory of the trail's files", "err", err)
			}
		}
		return err
	})
}

func (t *Set) launchEngine(ctx context.Context, sockets string) error {
	if err := t.keeper.open(); err != nil {
		return err
	}
	if err := engine.CheckCPU(); err != nil {
		return err
	}
	last := int64(-1)
	library, err := engine.Fetch(ctx, "", func(done, total int64) {
		if step := done / max(total/10, 16<<20); step != last {
			last = step
			reason := "downloading the engine's library: " + engine.Progress(done, total)
			if done == 0 {
				reason += "; if the download does not start, the npm registry is unreachable: install the library from a file with 'contrail engine add'"
			}
			t.setNoEngineReason(trail.Starting(reason))
			t.o.Log.Info("downloading the trail engine's library", "progress", engine.Progress(done, total))
		}
	})
	if err != nil {
		return err
	}
	t.setNoEngineReason(errEngineStarting)
	self, err := os.Executable()
	if err != nil {
		return err
	}
	t.o.Log.Info("starting the trail engine", "library", library)
	k := t.keeper
	k.launched, k.options = time.Now(), engine.Options{
		Library: library, Dir: k.engineDir(), Sockets: sockets, Command: []string{self},
		MemoryBytes: t.o.MemoryBytes, Log: t.o.Log, Cut: t.onPowerLoss, BeforeStart: k.repair,
		Admit: func() error { _, err := t.usableEngine(); return err },
	}
	e, err := engine.Start(context.WithoutCancel(ctx), k.options)
	if err != nil {
		telemetry.EngineStarted(k.launched, library, err)
		return err
	}
	t.engine.Store(e)
	return nil
}

// onPowerLoss reports that the engine may have lost an unknown number of rows in a power failure.
func (t *Set) onPowerLoss() {
	t.powerLossMicros.Store(time.Now().UnixMicro())
	t.keeper.notePowerLoss()
	t.o.OnPowerLoss()
}

// socketDir returns trail/run in the data directory, or a temporary directory if that path is too
// long for a Unix socket.
func (t *Set) socketDir() (string, error) {
	const longest = 80
	dir, err := filepath.Abs(filepath.Join(t.o.Dir, "run"))
	if err != nil || len(dir) <= longest {
		return dir, err
	}
	dir, err = os.MkdirTemp("", "contrail-")
	if err == nil {
		t.onClose(func() error { return os.RemoveAll(dir) })
	}
	return dir, err
}

// ServeStream connects another node to this node's engine. It returns at once if there is none.
func (t *Set) ServeStream(ctx context.Context, c net.Conn) error {
	if e := t.engine.Load(); e != nil {
		return e.ServeStream(ctx, c)
	}
	return nil
}
