package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/group"
	"github.com/contrailmq/contrail/broker/service/lite"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/queue"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

const keepUnfinished = 20 * time.Minute

// stalled is a broker that keeps messages for a minute. Its group g has read nothing of the topic orders.
type stalled struct {
	*Service
	t      *testing.T
	disk   *vfs.Mem
	client *core.Client
	change []func(*core.Options)
}

func withStalledGroup(t *testing.T, test func(*stalled), change ...func(*core.Options)) {
	synctest.Test(t, func(t *testing.T) {
		s := &stalled{t: t, disk: vfs.NewMem(), client: core.NewClient(addr, "remoting")}
		s.change = append([]func(*core.Options){shortDelays, func(o *core.Options) {
			o.SegmentBytes, o.RetentionAge, o.KeepUnfinished = 64<<10, time.Minute, keepUnfinished
			o.IsUnused = func(g *inspect.Group) bool { return g.LastConsumed < 0 }
		}}, change...)
		s.Service = open(t, s.disk, "log", s.change...)
		defer func() { s.Close() }()
		s.must(s.Admin.PutTopic(s.t.Context(), catalog.NewTopic("orders", 1)))
		s.must(s.Admin.EnsureConsumerGroup(s.t.Context(), "g"))
		s.commit("orders", 0, "billing@1")
		test(s)
	})
}

func (s *stalled) must(err *core.Error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *stalled) commit(topic string, to int64, client string) {
	s.t.Helper()
	done := make(chan *core.Error, 1)
	s.Offsets.Commit(entry.Offset{Group: "g", Topic: topic, Offset: to, Client: client}, func(err *core.Error) { done <- err })
	s.must(<-done)
}

func (s *stalled) order(body string) Result {
	return ok(s.t, send(s.t, s.Service, s.client, header("orders", body[:min(len(body), 8)], 0), body))
}

// outlive fills a few segments with a topic that nobody reads, and waits until retention has deleted the earlier ones.
func (s *stalled) outlive() {
	s.t.Helper()
	end := s.Shard().Log().EndPos()
	for range 8 {
		ok(s.t, send(s.t, s.Service, s.client, header("bulk", "b", 0), strings.Repeat("x", 30_000)))
	}
	time.Sleep(2 * time.Minute)
	if first := s.Shard().Log().FirstPos(); first < end {
		s.t.Fatalf("the log starts at %d, want at least %d", first, end)
	}
}

func (s *stalled) restart() {
	if err := s.Close(); err != nil {
		s.t.Fatal(err)
	}
	s.Service = open(s.t, s.disk, "log", s.change...)
}

// expect checks the bodies that are left in a topic.
func (s *stalled) expect(topic string, want ...string) {
	s.t.Helper()
	first, _ := s.Offsets.Min(topic, 0)
	got := messages(s.t, pullOnce(s.Service, &PullRequest{Group: ToolsGroup, Topic: topic, Offset: first, Subscription: "*"}))
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s has %q, want %q", topic, got, want)
	}
}

func (s *stalled) bury(bodies ...string) {
	for _, body := range bodies {
		ok(s.t, sendBack(s.t, s.Service, s.client, SendBackRequest{Group: "g", Position: s.order(body).Position, DelayLevel: -1, MaxReconsumeTimes: -1}))
	}
	s.commit("orders", s.endOf("orders"), "billing@1")
}

func (s *stalled) resend(offset int64) string {
	done := make(chan string, 1)
	s.DeadLetters.Resend("g", offset, false, "li", func(r inspect.Resent, _ *core.Error) { done <- r.Outcome })
	return <-done
}

func TestBacklogOutlivesTheRetention(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		stored := time.Now()
		s.order("read")
		s.order("waits")
		s.order("waits too")
		s.commit("orders", 1, "billing@1")
		s.outlive()
		s.expect("orders", "waits", "waits too")
		if at := time.UnixMilli(s.Inspect.DeletesAt("g", "orders", stored.UnixMilli())); at.Sub(stored).Round(time.Minute) != keepUnfinished {
			t.Errorf("the backlog is said to stay for %v, want %v", at.Sub(stored), keepUnfinished)
		}
		s.restart()
		s.expect("orders", "waits", "waits too")

		s.commit("orders", 2, "billing@1")
		time.Sleep(time.Minute)
		s.expect("orders", "waits too")
		time.Sleep(keepUnfinished)
		s.expect("orders")
		if lost := groupLag(s.t, s.Service, "g").Deleted; lost != 1 {
			t.Errorf("%d deleted messages were reported as unread, want 1", lost)
		}
	})
}

func TestOnlyAGroupInUseKeepsItsBacklog(t *testing.T) {
	for name, change := range map[string]func(*stalled){
		"unused":  func(s *stalled) { s.commit("orders", 1, "") },
		"deleted": func(s *stalled) { s.must(s.Admin.DeleteGroup(s.t.Context(), "g")) },
		"keepFor": func(s *stalled) {
			topic := catalog.NewTopic("orders", 1)
			topic.Attributes = map[string]string{catalog.KeepFor: "70000"}
			s.must(s.Admin.PutTopic(s.t.Context(), topic))
		},
		"subscribes to another topic": func(s *stalled) {
			registry := group.New()
			s.store.SetMembership(registry)
			heartbeat(registry, group.ConsumerData{Subscriptions: []group.Subscription{{Topic: "refunds", Expression: "*"}}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStalledGroup(t, func(s *stalled) {
				s.order("first")
				s.order("second")
				change(s)
				s.outlive()
				s.expect("orders")
			})
		})
	}
}

// heartbeat announces a consumer of group g.
func heartbeat(registry *group.Registry, data group.ConsumerData) {
	conn, now := &quietConn{"c"}, time.Now().UnixMilli()
	data.Group, data.Model = "g", "CLUSTERING"
	registry.Connected(now, conn, group.Identity{Addr: "c"})
	registry.Heartbeat(now, conn, group.Identity{ClientID: "c", Addr: "c"}, &group.Heartbeat{ClientID: "c", Consumers: []group.ConsumerData{data}})
}

func TestDeadLettersStayUntilTheyAreHandled(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		s.bury("resent", "marked", "left", "resent later")
		s.resend(0)
		s.resend(3)
		s.commit("%RETRY%g", 2, "billing@1")
		s.must(s.DeadLetters.MarkHandled(s.t.Context(), "g", []int64{1}))
		if err := s.DeadLetters.MarkHandled(s.t.Context(), "g", []int64{2, 4}); err == nil {
			t.Error("a dead letter that does not exist yet was marked")
		}
		s.outlive()
		s.restart()
		s.expect("%DLQ%g", "left", "resent later")
		if outcome := s.resend(3); outcome != OutcomeAlready {
			t.Errorf("the second resend of a dead letter behind an unhandled one: %s", outcome)
		}
		s.must(s.DeadLetters.MarkHandled(s.t.Context(), "g", []int64{2}))
		if list, _ := s.DeadLetters.List("g", 0, 10); !list.Letters[0].Handled || list.Letters[1].Handled {
			t.Errorf("got %+v, want only the first to be marked", list.Letters)
		}
		time.Sleep(time.Minute)
		s.expect("%DLQ%g")
	})
}

// A file can hold consumed copies of resent dead letters, which only prevent a second resend, before the retries that still wait.
func TestWaitingRetriesOutliveTheRetention(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		s.bury("left", "consumed", "resent")
		s.resend(1)
		ok(s.t, send(t, s.Service, s.client, headerWith("%RETRY%g", "x"), "consumed retry"))
		s.commit("%RETRY%g", 2, "billing@1")
		ok(s.t, send(t, s.Service, s.client, headerWith("%RETRY%g", "y"), "retry"))
		s.resend(2)
		s.outlive()
		s.expect("%RETRY%g", "retry", "resent")

		s.Close()
		for _, name := range s.disk.Names("log") { // the start has to rebuild them
			if strings.HasSuffix(name, ".kix") {
				if err := s.disk.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
					t.Fatal(err)
				}
			}
		}
		s.Service = open(s.t, s.disk, "log", s.change...)
		s.expect("%RETRY%g", "retry", "resent")

		s.commit("%RETRY%g", 4, "billing@1")
		time.Sleep(2 * time.Minute)
		s.expect("%RETRY%g")
		if first, second := s.resend(1), s.resend(2); first != OutcomeAlready || second != OutcomeAlready {
			t.Errorf("resending again: %s and %s", first, second)
		}
	})
}

// The backlog grows to several times the size of the disk, while the log alone would need a tenth of it.
func TestUnfinishedWorkNeverFillsTheDisk(t *testing.T) {
	const capacity, size, n = 4 << 20, 20_000, 500
	for name, limit := range map[string]func(*stalled){
		"disk": func(s *stalled) { s.disk.SetCapacity(capacity) },
		"keepBytes": func(s *stalled) {
			s.change = append(s.change, func(o *core.Options) { o.RetentionBytes = capacity })
			s.restart()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStalledGroup(t, func(s *stalled) {
				limit(s)
				for i := range n {
					s.order(fmt.Sprintf("%08d", i) + strings.Repeat("x", size))
					time.Sleep(4 * time.Second)
				}
				first, _ := s.Offsets.Min("orders", 0)
				if kept := (n - first) * size; kept < capacity/4 || kept > capacity*3/4 {
					t.Errorf("the newest %d bytes of the backlog are left, want about half of %d", kept, capacity)
				}
				if lost := groupLag(s.t, s.Service, "g").Deleted; lost != first || s.Shard().DeletedEarly() != "orders" {
					t.Errorf("%d of %d deleted messages were reported, and the alert names %q", lost, first, s.Shard().DeletedEarly())
				}
			}, func(o *core.Options) { o.KeepUnfinished = 24 * time.Hour })
		})
	}
}

// Two consumers with one client ID leave some queues to nobody.
func TestBacklogStaysInAQueueThatItsGroupHasNotReached(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		s.must(s.Admin.PutTopic(s.t.Context(), catalog.NewTopic("pair", 2)))
		s.commit("pair", 0, "billing@1")
		ok(s.t, send(s.t, s.Service, s.client, header("pair", "k", 1), "waits"))
		s.outlive()
		if first, _ := s.Offsets.Min("pair", 1); first != 0 {
			t.Errorf("the queue starts at %d", first)
		}
	})
}

// chat binds g to the LITE topic chats, and sends to its lite topics. A message's body is "LITE-TOPIC TEXT".
func (s *stalled) chat(bodies ...string) {
	s.t.Helper()
	if _, exists := s.store.Catalog.Topic("chats"); !exists {
		chats, agents := catalog.NewTopic("chats", 1), catalog.NewGroup("g")
		chats.Attributes, agents.Attributes = map[string]string{catalog.MessageType: catalog.TypeLite}, map[string]string{lite.BindTopic: "chats"}
		s.must(s.Admin.PutTopic(s.t.Context(), chats))
		s.must(s.Admin.PutGroup(s.t.Context(), agents))
	}
	for _, body := range bodies {
		name, _, _ := strings.Cut(body, " ")
		ok(s.t, send(s.t, s.Service, s.client, headerWith("chats", "a", message.PropLiteTopic, name), body))
	}
}

func (s *stalled) commitChat(name string, to int64) {
	s.t.Helper()
	l, _ := s.Shard().Lite().Find("chats", name)
	done := make(chan *core.Error, 1)
	s.Offsets.Commit(entry.Offset{Group: "g", Topic: "chats", QueueID: l.ID, Offset: to}, func(err *core.Error) { done <- err })
	s.must(<-done)
}

// readChat returns the bodies that are left in a lite topic.
func (s *stalled) readChat(name string) (bodies []string, err error) {
	l, _ := s.Shard().Lite().Find("chats", name)
	q := s.Shard().Index().Lookup("chats").Queue(l.ID)
	for at, end, _ := q.Bounds(); at < end; at++ {
		rows, err := q.Rows(nil, at, 1)
		if err != nil || len(rows) == 0 {
			return bodies, cmp.Or(err, fmt.Errorf("no row at offset %d", at))
		}
		v, err := s.Shard().Message(nil, rows[0].Pos, int(rows[0].Size))
		if err != nil {
			return bodies, err
		}
		bodies = append(bodies, string(message.View(v).Body()))
	}
	return bodies, nil
}

func (s *stalled) expectChat(name string, want ...string) {
	s.t.Helper()
	if got, err := s.readChat(name); err != nil || !slices.Equal(got, want) {
		s.t.Fatalf("%s has %q (%v), want %q", name, got, err, want)
	}
}

// keptFiles returns the names of the files with retained messages, or of their indexes.
func (s *stalled) keptFiles(ext string) []string {
	names, _ := s.disk.List("log")
	slices.Sort(names)
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, ext) })
}

func TestTheBacklogOfLiteTopicsOutlivesTheRetention(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		s.chat("ann read", "ann waits", "bob was never subscribed")
		s.commitChat("ann", 1)
		s.outlive()
		s.chat("ann waits too")
		s.outlive()
		s.disk.Remove("log/" + s.keptFiles(retained.IndexExt)[0]) // the restart must rebuild it
		for range 2 {
			s.expectChat("ann", "ann waits", "ann waits too")
			s.expectChat("bob", "bob was never subscribed")
			if lag := groupLag(s.t, s.Service, "g"); lag.Deleted != 0 || s.Shard().MissingMessages() != "" {
				t.Fatalf("%d messages are reported as deleted, and the damage is %q", lag.Deleted, s.Shard().MissingMessages())
			}
			s.restart()
		}

		s.commitChat("ann", 3)
		time.Sleep(time.Minute)
		s.expectChat("bob", "bob was never subscribed")
		s.commitChat("bob", 1)
		time.Sleep(2 * time.Minute)
		s.expectChat("ann")
		s.expectChat("bob")
		if left := s.keptFiles(retained.Ext); len(left) > 0 {
			t.Errorf("%q are left after everything has been consumed", left)
		}

		s.chat("ann is too late")
		s.outlive()
		time.Sleep(keepUnfinished)
		s.expectChat("ann")
		if lost := groupLag(s.t, s.Service, "g").Deleted; lost != 1 {
			t.Errorf("%d deleted messages were reported as unread, want 1", lost)
		}
	})
}

func TestALostFileOfLiteTopicsIsNotSkipped(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		s.chat("ann first")
		s.outlive()
		s.chat("ann second")
		s.outlive()
		if err := shard.VerifyComplete(s.disk, "log", s.Shard().Log()); err != nil {
			t.Errorf("log verify before the loss: %v", err)
		}
		s.disk.Remove("log/" + s.keptFiles(retained.Ext)[0])
		s.disk.Remove("log/" + s.keptFiles(retained.IndexExt)[0])
		if err := shard.VerifyComplete(s.disk, "log", s.Shard().Log()); !errors.Is(err, shard.ErrGap) {
			t.Errorf("log verify: %v", err)
		}
		s.restart()
		time.Sleep(time.Minute)
		if got, err := s.readChat("ann"); !errors.Is(err, queue.ErrMissing) || s.Shard().MissingMessages() == "" {
			t.Errorf("read %q with the error %v, and the damage is %q", got, err, s.Shard().MissingMessages())
		}
	})
}

func TestTheBacklogOfLiteTopicsNeverFillsTheDisk(t *testing.T) {
	const capacity, size, n = 4 << 20, 20_000, 500
	for name, beside := range map[string]func(*stalled, int){
		"disk": func(s *stalled, _ int) { s.disk.SetCapacity(capacity) },
		"a backup pauses rewrites": func(s *stalled, _ int) {
			s.disk.SetCapacity(capacity)
			if inventory, _ := s.Shard().BackupSource().Inventory(); len(inventory.Letters) > 0 {
				s.Shard().BackupSource().Letters(inventory.Letters[len(inventory.Letters)-1], make([]byte, 8), 0)
			}
		},
		"keepBytes, beside many small messages": func(s *stalled, i int) {
			if i == 0 {
				s.change = append(s.change, func(o *core.Options) { o.RetentionBytes = capacity })
				s.restart()
			}
			for range 10 {
				s.order("small")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			withStalledGroup(t, func(s *stalled) {
				for i := range n {
					beside(s, i)
					s.chat("ann " + strings.Repeat("x", size))
					time.Sleep(4 * time.Second)
				}
				left, err := s.readChat("ann")
				if kept := len(left) * size; err != nil || kept < capacity/4 || kept > capacity*3/4 || s.Shard().LocalBytes() > capacity {
					t.Errorf("the newest %d bytes of the backlog are left in %d (%v), want about half of %d", kept, s.Shard().LocalBytes(), err, capacity)
				}
			}, func(o *core.Options) { o.KeepUnfinished = 24 * time.Hour })
		})
	}
}

// Some of the expired segments have no message of a lite topic.
func TestARestoreKeepsTheBacklogOfLiteTopics(t *testing.T) {
	withStalledGroup(t, func(s *stalled) {
		for _, body := range []string{"ann first", "ann second"} {
			s.chat(body)
			s.outlive()
		}
		inventory, err := s.Shard().BackupSource().Inventory()
		if err != nil {
			t.Fatal(err)
		}
		in := shard.RestoreInput{First: inventory.Runs[0], Members: []uint64{1}}
		in.Checkpoint, _ = vfs.ReadFile(s.disk, "log/checkpoint", 1<<30)
		in.Entries = func(_ context.Context, f func(seglog.Record) error) error {
			_, err := s.Shard().Log().ReadThrough(in.First.First, inventory.Applied, 1<<30, f)
			return err
		}
		for _, name := range s.keptFiles(retained.Ext) {
			in.Letters = append(in.Letters, "log/"+name)
		}
		if _, err := shard.Restore(s.t.Context(), shard.Options{FS: s.disk, Dir: "restored", ID: 1, SegmentBytes: 64 << 10}, in); err != nil {
			t.Fatal(err)
		}
		s.Close()
		s.Service = open(s.t, s.disk, "restored", s.change...)
		time.Sleep(2 * time.Minute)
		s.expectChat("ann", "ann first", "ann second")
	})
}
