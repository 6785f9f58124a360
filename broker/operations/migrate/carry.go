package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// carry is the stored state of the latest carry.
type carry struct {
	Running  bool          `json:"running"`
	DueAfter time.Duration `json:"dueAfter"`
	Ignore   []string      `json:"ignore,omitempty"`
	Note     note          `json:"note"`
}

func (p *plan) carry() error {
	c := carry{Running: true, DueAfter: cmp.Or(millis(p.step.DueAfterMillis), DefaultDueAfter), Ignore: p.step.IgnoreGroups,
		Note: info("carrying", "copied", 0)}
	if err := loadTopics(p.old, p.own); err != nil {
		return err
	}
	p.add(info("carry", "after", c.DueAfter), warning("carry-duplicates"))
	if !p.apply { // a survey takes as long as the carry itself
		var all []remains
		for _, b := range p.old {
			r, err := p.survey(b)
			if err != nil {
				return err
			}
			all, p.out.Brokers = append(all, r), append(p.out.Brokers, r.public())
		}
		p.add(previewCarry(all, c.DueAfter, time.Now())...)
	}
	e := edit(kindCarry, registry.MigrationName, 0, c)
	e.IfVersion = nil // a running carry starts again with the new settings
	p.edits = append(p.edits, e)
	return nil
}

// A carrier runs a carry.
type carrier struct {
	session
	ignore                         []string
	limits                         limits
	copied, present, left, refused atomic.Int64
	refusal                        atomic.Pointer[error]
}

// runCarry makes one attempt at the stored carry.
func (e *Engine) runCarry(ctx context.Context) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stored, version := load[carry](e.Registry.Current(), kindCarry, registry.MigrationName)
	if !stored.Running {
		return
	}
	store := func(n note) {
		stored.Note = n
		if ctx.Err() != nil || !e.Leads() || e.save(ctx, Actor, edit(kindCarry, registry.MigrationName, version, stored)) != nil {
			cancel()
		}
		_, version = load[carry](e.Registry.Current(), kindCarry, registry.MigrationName)
	}
	c := &carrier{session: session{Engine: e, ctx: ctx}, ignore: stored.Ignore}
	defer c.close()
	c.src, _ = loadSource(e.Registry.Current())
	stop := rpc.Repeat(4*tick, func(time.Time) { store(info("carrying", "copied", c.copied.Load())) })
	err := c.run(stored.DueAfter)
	stop()
	stored.Running = err != nil
	switch {
	case err != nil:
		store(noteOf(err))
		sleep(ctx, commitInterval)
	case c.refused.Load() > 0:
		store(blocker("carry-refused", "copied", c.copied.Load(), "refused", c.refused.Load(), "error", (*c.refusal.Load()).Error()))
	default:
		store(c.limits.describe(info("carried", "copied", c.copied.Load(), "present", c.present.Load(), "left", c.left.Load())))
	}
}

func (c *carrier) run(window time.Duration) error {
	if err := c.connect(); err != nil {
		return err
	}
	all, err := settings(c.old...)
	if err == nil {
		err = cmp.Or(c.createGroups(&all), loadTopics(c.old, c.own))
	}
	if err == nil {
		c.limits, err = c.findLimits(window)
	}
	for _, b := range c.old {
		if err == nil {
			err = cmp.Or(c.carryScheduled(b), c.carryDeadLetters(b))
		}
	}
	return err
}

// findLimits reads the due times of all brokers, because the operator stops them together.
func (c *carrier) findLimits(window time.Duration) (limits, error) {
	var all []remains
	for _, b := range c.old {
		var r remains
		var err error
		if _, r.open, err = c.userTopics(b); err != nil {
			return limits{}, err
		} else if len(r.open) > 0 {
			return limitsOf([]remains{r}, window, time.Now()), nil
		}
		if r.due, err = c.timetable(b, uncancelable); err != nil {
			return limits{}, err
		}
		all = append(all, r)
	}
	return limitsOf(all, window, time.Now()), nil
}

// timetable reads a broker's scheduled messages. It looks for the copies of those of the given classes only.
func (s *session) timetable(b *server, lookFor ...class) (t timetable, err error) {
	var mu sync.Mutex
	err = concurrently(b.eachScheduled, func(h *held) (err error) {
		kind, copied := s.classOf(h), false
		if slices.Contains(lookFor, kind) {
			copied, err = s.surelyCopied(b, h)
		}
		mu.Lock()
		defer mu.Unlock()
		t.add(kind, h.due, copied)
		return err
	})
	return t, err
}

func (s *session) classOf(h *held) class {
	t, _ := load[topic](s.Registry.Current(), kindTopic, string(h.Destination()))
	return h.class(t.shifted())
}

// concurrently passes the messages of each to f on several goroutines, until the first error.
func concurrently(each func(func(*held) error) error, f func(*held) error) error {
	g, failed := errgroup.WithContext(context.Background())
	g.SetLimit(workers)
	err := each(func(h *held) error {
		g.Go(func() error { return f(h) })
		return failed.Err()
	})
	if first := g.Wait(); first != nil {
		return first
	}
	return err
}

func (c *carrier) carryScheduled(b *server) error {
	config, err := b.config()
	if err != nil {
		return err
	}
	// Version 5.3.2 added the topic to the key that cancels a timer, and a later version made that a setting.
	withTopic := !b.before("V5_3_2") && config["appendTopicForTimerDeleteKey"] != "false"
	return concurrently(b.eachScheduled, func(h *held) error {
		kind := c.classOf(h)
		ok, err := c.ensureCopy(b, h, c.limits.wants(kind, h.due, time.Now()))
		if ok && kind == cancelable && h.uncopied.Add(-1) == 0 && time.Until(time.UnixMilli(h.due)) > time.Second {
			return b.send(h.cancelRequest(withTopic), 0)
		}
		return err
	})
}

func (c *carrier) carryDeadLetters(b *server) error {
	topics, err := b.deadLetterTopics()
	for _, name := range topics {
		if err == nil {
			err = concurrently(func(f func(*held) error) error { return b.eachDeadLetter(name, c.ignore, f) }, func(h *held) error {
				_, err := c.ensureCopy(b, h, true)
				return err
			})
		}
	}
	return err
}

// ensureCopy copies a message if it is wanted and has no copy yet, and reports whether it now has one.
func (c *carrier) ensureCopy(from *server, h *held, wanted bool) (bool, error) {
	switch found, err := c.hasCopy(from, h); {
	case errors.Is(err, errSharedID):
		c.refused.Add(1)
		c.refusal.Store(&err)
		return false, nil
	case err != nil:
		return false, err
	case found:
		c.present.Add(1)
		return true, nil
	case !wanted:
		c.left.Add(1)
		return false, nil
	}
	d, maxRetries := h.copyFrom(from.name)
	targets := c.own
	if _, ofGroup := message.OwnerOf(d.Topic); !ofGroup {
		targets = slices.DeleteFunc(slices.Clone(targets), func(b *server) bool { return !b.topics[string(d.Topic)].TakesSends() })
	}
	err := fmt.Errorf("topic %s is not writable in Contrail", d.Topic)
	if len(targets) > 0 {
		err = targets[int(h.identity()[0])%len(targets)].send(d, maxRetries)
	}
	if len(targets) == 0 || rejected(err, service.CodeMessageIllegal, service.CodeSubscriptionGroupMissing, service.CodeInvalidParameter) {
		c.refused.Add(1) // another attempt would not help, and the other messages need not wait
		c.refusal.Store(&err)
		return false, nil
	}
	if err == nil {
		c.copied.Add(1)
	}
	return err == nil, err
}
