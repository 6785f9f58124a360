package service

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/fork"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A forked is a broker that has inherited 10 messages, which group g has committed, and has since stored 150 more.
type forked struct {
	*Service
	t      *testing.T
	reopen func()
	points []fork.Point
}

func withFork(t *testing.T, test func(*forked)) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewMem()
		f := &forked{Service: open(t, fs, "log"), t: t}
		sendAndConsume(t, f.Service, 10)
		f.reopen = func() {
			synctest.Wait()
			f.Close()
			f.Service = open(t, fs, "log", func(o *core.Options) { o.Epoch.Forced = f.points })
		}
		f.promote()
		defer func() { f.Close() }()
		f.produce(150)
		test(f)
	})
}

func (f *forked) promote() {
	f.points = append(f.points, fork.Point{Pos: f.Shard().Log().EndPos(), Micros: time.Now().UnixMicro()})
	f.reopen()
}

func (f *forked) produce(n int) {
	for i := range n {
		ok(f.t, send(f.t, f.Service, connect(""), header("orders", "a", 0), fmt.Sprint("new", i)))
	}
}

func connect(id string) *core.Client {
	c := core.NewClient(addr, "remoting")
	c.SetIdentity(core.Identity{ClientID: id})
	return c
}

func (f *forked) expect(req PullRequest, code int, next int64) {
	f.t.Helper()
	req.Topic = "orders"
	if r := pullOnce(f.Service, &req); r.Code != code || r.NextBegin != next {
		f.t.Fatalf("pull at %d: code %d and next offset %d, want %d and %d", req.Offset, r.Code, r.NextBegin, code, next)
	}
}

// commits sends a one-way commit, as consumers do, and reports whether it was stored.
func (f *forked) commits(c *core.Client, group string, at int64) bool {
	f.Offsets.CommitFrom(c, entry.Offset{Group: group, Topic: "orders", Offset: at}, nil)
	return offsetOf(f.t, f.Service, group) == at
}

// reads pulls up to the end of the queue.
func (f *forked) reads(req PullRequest) {
	f.t.Helper()
	for end, _ := f.Offsets.Max("orders", 0); req.Offset < end; req.Offset += 32 {
		f.expect(req, core.CodeSuccess, min(req.Offset+32, end))
	}
}

func pushPull(c *core.Client, at, commit int64) PullRequest {
	return PullRequest{Client: c, Group: "g", Offset: at, SysFlag: PullCommitOffset, CommitOffset: commit}
}

func litePull(c *core.Client, group string, at int64) PullRequest {
	return PullRequest{Client: c, Group: group, Offset: at, SysFlag: pullLite | PullSubscription}
}

func (f *forked) seek(c *core.Client, at int64) PullRequest {
	f.Offsets.MinFor(c, "orders", 0)
	f.Offsets.MaxFor(c, "orders", 0)
	return litePull(c, "job", at)
}

// sets commits as mqadmin does.
func (f *forked) sets(c *core.Client, group string, at int64) bool {
	ch := make(chan *core.Error, 1)
	f.Offsets.CommitFrom(c, entry.Offset{Group: group, Topic: "orders", Offset: at}, func(err *core.Error) { ch <- err })
	return <-ch == nil
}

func TestAnotherConsumersProgressVouchesForNothing(t *testing.T) {
	withFork(t, func(f *forked) {
		a, b := connect("a"), connect("b")
		for at := int64(10); at < 130; at += 32 { // b buffers the messages beyond a's old offset
			f.expect(PullRequest{Client: b, Group: "g", Offset: at}, core.CodeSuccess, at+32)
		}
		if !f.commits(b, "g", 42) || f.commits(b, "g", 150) || f.commits(a, "g", 110) {
			f.t.Fatal("want only the commit of delivered messages to succeed")
		}
		f.expect(PullRequest{Client: a, Group: "g", Offset: 110, SysFlag: PullCommitOffset, CommitOffset: 100}, core.CodePullOffsetMoved, 42)
		f.reopen()
		a = connect("a")
		f.expect(PullRequest{Client: a, Group: "g", Offset: 110}, core.CodePullOffsetMoved, 42)
		for at := int64(42); at < 130; at += 32 {
			f.expect(PullRequest{Client: a, Group: "g", Offset: at, SysFlag: pullLite}, core.CodeSuccess, min(at+32, 160))
		}
		first, repeated := f.commits(a, "g", 100), f.commits(a, "g", 100)
		if first || repeated || f.commits(a, "g", 50) || !f.commits(a, "g", 111) {
			f.t.Fatal("want the old commit to be ignored until the consumer has passed its old buffer")
		}
	})
}

func TestAGroupThatTheStandbyDidNotKnowStartsAtTheFork(t *testing.T) {
	withFork(t, func(f *forked) {
		for group, x := range map[string]struct{ commit, want int64 }{"ahead": {100, 10}, "buffering": {4, 4}} {
			f.expect(PullRequest{Client: connect("a"), Group: group, Offset: 110, SysFlag: PullCommitOffset, CommitOffset: x.commit},
				core.CodePullOffsetMoved, x.want)
			if got := offsetOf(f.t, f.Service, group); got != x.want {
				f.t.Errorf("group %s is at %d", group, got)
			}
		}
		f.expect(PullRequest{Client: connect("a"), Group: "beyond", Offset: 500, SysFlag: pullLite}, core.CodePullOffsetMoved, 10)
	})
}

func TestOffsetsFromThisLogAreAccepted(t *testing.T) {
	withFork(t, func(f *forked) {
		c, tool := connect("a"), connect("")
		f.Offsets.Returned(c, "orders", 0, 140)
		f.expect(PullRequest{Client: c, Group: "new", Offset: 140}, core.CodeSuccess, 160)
		f.expect(PullRequest{Client: c, Group: "new", Offset: 140}, core.CodeSuccess, 160) // the response was lost
		time.Sleep(time.Minute)
		f.Offsets.MinFor(c, "orders", 0)
		f.expect(PullRequest{Client: c, Group: "new", Offset: 100, SysFlag: pullLite}, core.CodeSuccess, 132)
		f.expect(PullRequest{Client: tool, Group: ToolsGroup, Offset: 100}, core.CodeSuccess, 132)
		if f.Offsets.Returned(tool, "orders", 0, 90); !f.commits(tool, "g", 90) {
			f.t.Error("an offset from a query was rejected")
		}
	})
}

func TestABroadcastingConsumerGoesBackOnlyOnce(t *testing.T) {
	withFork(t, func(f *forked) {
		f.SetMembership(broadcasting{members{topics: []string{"orders"}}})
		a := connect("a")
		f.expect(PullRequest{Client: a, Group: "cache", Offset: 110}, core.CodePullOffsetMoved, 0) // it drops its buffer
		f.expect(PullRequest{Client: a, Group: "cache", Offset: 10}, core.CodeSuccess, 42)
		f.reopen()
		f.SetMembership(broadcasting{members{topics: []string{"orders"}}})
		f.expect(PullRequest{Client: connect("a"), Group: "cache", Offset: 42}, core.CodeSuccess, 74)
		f.expect(PullRequest{Client: connect("b"), Group: "cache", Offset: 42}, core.CodePullOffsetMoved, 0)
		anonymous := PullRequest{Client: connect(""), Group: "cache", Offset: 42, SysFlag: PullSuspend, SuspendMillis: fork.HeartbeatWait.Milliseconds()}
		f.expect(anonymous, core.CodePullNotFound, 42)
		time.Sleep(fork.HeartbeatWait)
		f.expect(anonymous, core.CodePullOffsetMoved, 0)
	})
}

// The consumer has sent message 5 back at the old site, so the retry is lost, and the message must be delivered again.
func TestAPushConsumerCannotPassItsGroupBelowTheFork(t *testing.T) {
	withFork(t, func(f *forked) {
		f.sets(connect(""), "g", 3)
		f.expect(pushPull(connect("a"), 8, 8), core.CodePullOffsetMoved, 3)
	})
}

func TestAPushConsumerGoesBackOnlyOnce(t *testing.T) {
	withFork(t, func(f *forked) {
		a := connect("a")
		f.expect(pushPull(a, 110, 30), core.CodePullOffsetMoved, 10)
		f.Offsets.QueryFor(a, "g", "orders", 0, true)
		f.expect(pushPull(a, 10, 10), core.CodeSuccess, 42)
		f.expect(pushPull(connect("a"), 42, 10), core.CodeSuccess, 74)
		f.reopen()
		a = connect("a")
		f.expect(pushPull(a, 74, 40), core.CodeSuccess, 106)
		if !f.commits(a, "g", 50) {
			f.t.Error("its commit was taken for an old one")
		}
		f.expect(pushPull(connect("b"), 74, 74), core.CodePullOffsetMoved, 50)
	})
}

func TestAConsumerThatReturnsFromTheOtherSiteGoesBack(t *testing.T) {
	for name, away := range map[string]func(*forked) (offset int64){
		"to the same leader":  func(*forked) int64 { return 30 },
		"with a later offset": func(f *forked) int64 { f.reopen(); f.produce(20); return 170 },
		"late":                func(f *forked) int64 { f.reopen(); time.Sleep(fork.RejoinTime + time.Second); return 100 },
	} {
		t.Run(name, func(t *testing.T) {
			withFork(t, func(f *forked) {
				f.expect(pushPull(connect("a"), 10, 10), core.CodeSuccess, 42)
				at := away(f)
				f.expect(pushPull(connect("a"), at, at), core.CodePullOffsetMoved, 10)
			})
		})
	}
}

func TestCommitsOfTheOldBufferAreIgnoredAfterAReconnect(t *testing.T) {
	for _, ids := range [][2]string{{"a", "a"}, {"", "a"}, {"a", ""}} {
		withFork(t, func(f *forked) {
			a := connect(ids[0])
			f.commits(a, "g", 60)
			f.expect(litePull(a, "g", 110), core.CodePullOffsetMoved, 10)
			f.reopen()
			a = connect(ids[1])
			if f.sets(a, "g", 110) {
				f.t.Errorf("%q: it passed for an operator", ids)
			}
			f.reads(litePull(a, "g", 10))
			if f.commits(a, "g", 60) || f.commits(a, "g", 110) || !f.commits(a, "g", 59) {
				f.t.Errorf("%q: want only the commits from 60 to 110 to be ignored", ids)
			}
			successor := connect("b")
			f.Offsets.QueryFor(successor, "g", "orders", 0, true)
			f.reads(litePull(successor, "g", 59))
			if !f.commits(successor, "g", 110) {
				f.t.Errorf("%q: the successor cannot commit", ids)
			}
		})
	}
}

func TestARejectedCommitStaysRejected(t *testing.T) {
	withFork(t, func(f *forked) {
		a := connect("a")
		f.commits(a, "g", 50)
		f.reads(litePull(a, "g", 10))
		if f.commits(a, "g", 50) || !f.commits(a, "g", 30) || !f.commits(a, "g", 51) {
			f.t.Error("want only the commit of 50 to be ignored")
		}
	})
}

func TestAJobWithItsOwnOffsetsGoesBackOnlyOnce(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("first")
		f.expect(litePull(c, "job", 0), core.CodeSuccess, 32) // it starts to pull before the application seeks
		f.expect(f.seek(c, 110), core.CodePullOffsetMoved, 10)
		f.expect(litePull(c, "job", 10), core.CodeSuccess, 42)
		c = connect("after a crash")
		f.expect(f.seek(c, 110), core.CodePullOffsetMoved, 10)
		f.reads(litePull(c, "job", 10))
		f.reopen()
		f.expect(f.seek(connect("third"), 110), core.CodeSuccess, 142)
		f.expect(f.seek(connect(""), 150), core.CodeSuccess, 160)
		f.expect(PullRequest{Client: connect(""), Group: "job", Offset: 150, SysFlag: PullSubscription}, core.CodeSuccess, 160)
		f.expect(litePull(connect("still running"), "job", 150), core.CodePullOffsetMoved, 10)
		f.promote()
		f.produce(20)
		f.expect(f.seek(connect("fourth"), 170), core.CodePullOffsetMoved, 160)
	})
}

// Java starts to pull when a queue is assigned, and its seek fails while the old offset is beyond the queue's end.
func TestAFailedSeekDoesNotMakeAJobTrusted(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("first")
		f.Offsets.QueryFor(c, "job", "orders", 0, true)
		f.Offsets.MinFor(c, "orders", 0)
		f.reads(litePull(c, "job", 0))
		f.produce(20)
		time.Sleep(time.Hour)
		f.expect(f.seek(connect("second"), 170), core.CodePullOffsetMoved, 10)
	})
}

func TestASeekToTheFirstMessageMakesAJobTrusted(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("first")
		f.Offsets.QueryFor(c, "job", "orders", 0, true)
		f.expect(litePull(c, "job", 0), core.CodeSuccess, 32)
		f.expect(f.seek(c, 0), core.CodeSuccess, 32)
		f.expect(f.seek(connect("second"), 150), core.CodeSuccess, 160)
	})
}

func waiting(req PullRequest) PullRequest {
	req.Topic, req.SysFlag, req.SuspendMillis = "orders", req.SysFlag|PullSuspend, 20_000
	return req
}

func TestAnOldOffsetCanEqualOneThatTheClientLibraryKnows(t *testing.T) {
	for name, prepare := range map[string]func(*forked, *core.Client) (old int64){
		"the end that the seek checks": func(*forked, *core.Client) int64 { return 160 },
		"the end at which it starts": func(f *forked, c *core.Client) int64 {
			f.Offsets.QueryFor(c, "job", "orders", 0, false)
			f.Offsets.MaxFor(c, "orders", 0)
			f.Pull(new(waiting(litePull(c, "job", 160))), func(*PullResult) {})
			return 160
		},
		"the end, to which it has read ahead": func(f *forked, c *core.Client) int64 {
			f.reads(litePull(c, "job", 0))
			f.Pull(new(waiting(litePull(c, "job", 160))), func(*PullResult) {})
			return 160
		},
		"the offset to which it reads ahead during the seek": func(f *forked, c *core.Client) int64 {
			f.expect(litePull(c, "job", 0), core.CodeSuccess, 32)
			f.Pull(new(waiting(f.seek(c, 32))), func(r *PullResult) {
				if r.Messages > 0 {
					f.t.Error("it read ahead while the seek was in doubt")
				}
			})
			return 32
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFork(t, func(f *forked) {
				c := connect("first")
				old := prepare(f, c)
				f.expect(waiting(f.seek(c, old)), core.CodePullOffsetMoved, 10)
				f.reads(litePull(c, "job", 10))
				f.expect(f.seek(connect("second"), 150), core.CodeSuccess, 160)
				time.Sleep(time.Minute) // for the abandoned poll
			})
		})
	}
}

func TestASeekThatMayHaveFailedMovesAJobWithoutTrustingIt(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("first")
		f.expect(litePull(c, "job", 0), core.CodeSuccess, 32)
		pull := waiting(f.seek(c, 32))
		f.expect(pull, core.CodePullNotFound, 32)
		f.expect(pull, core.CodePullOffsetMoved, 10)
		f.reads(f.seek(c, 10)) // another failed seek
		f.produce(20)
		f.expect(f.seek(connect("second"), 170), core.CodePullOffsetMoved, 10)
	})
}

func TestASeekIsCheckedAfterAnotherPull(t *testing.T) {
	for name, between := range map[string]func(*forked, *core.Client){
		"whose response was lost": func(f *forked, c *core.Client) {
			f.expect(litePull(c, "job", 160), core.CodePullOffsetMoved, 10)
		},
		"that reads ahead": func(f *forked, c *core.Client) { f.expect(litePull(c, "job", 0), core.CodeSuccess, 32) },
	} {
		t.Run(name, func(t *testing.T) {
			withFork(t, func(f *forked) {
				c := connect("first")
				f.Offsets.QueryFor(c, "job", "orders", 0, false)
				seek := f.seek(c, 160)
				between(f, c)
				f.expect(seek, core.CodePullOffsetMoved, 10)
			})
		})
	}
}

func TestAStartAtTheEndVouchesForNoSeek(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("first")
		f.Offsets.QueryFor(c, "job", "orders", 0, false)
		f.Offsets.MaxFor(c, "orders", 0)
		f.expect(litePull(c, "job", 160), core.CodePullNotFound, 160)
		f.produce(20)
		f.commits(c, "job", 160)
		f.reopen()
		f.expect(f.seek(connect("second"), 170), core.CodePullOffsetMoved, 10)
	})
}

// A query for the first offset names no group, so it may belong to another consumer on the same connection.
func TestAnotherGroupsSeeksMoveAConsumerOnlyOnce(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("a")
		f.Offsets.QueryFor(c, "g", "orders", 0, true)
		f.reads(litePull(c, "g", 10))
		f.commits(c, "g", 50)
		f.seek(c, 0)
		f.expect(litePull(c, "g", 160), core.CodePullOffsetMoved, 50)
		f.reads(litePull(c, "g", 50))
		f.commits(c, "g", 100)
		f.seek(c, 0)
		f.expect(litePull(c, "g", 160), core.CodePullNotFound, 160)
	})
}

func TestAJobCanSeekToTheEnd(t *testing.T) {
	withFork(t, func(f *forked) {
		c := connect("first")
		f.Offsets.QueryFor(c, "job", "orders", 0, false)
		end, _ := f.Offsets.MaxFor(c, "orders", 0)
		f.produce(1)
		f.Offsets.MaxFor(c, "orders", 0) // for its start
		f.expect(f.seek(c, end), core.CodeSuccess, 161)
	})
}

type pulling struct{ members }

func (pulling) Group(name string) (inspect.Group, bool) {
	return inspect.Group{Name: name, Online: true, ConsumeType: consumesByPull}, true
}

// Go's pull consumer drops its buffer when it is moved. So it must go back to its group's offset, which a job may never advance.
func TestAManualConsumerGoesBackToItsGroupOnce(t *testing.T) {
	withFork(t, func(f *forked) {
		f.sets(connect(""), "g", 3)
		f.SetMembership(pulling{members{topics: []string{"orders"}}})
		pull := func(c *core.Client, at int64) PullRequest {
			return PullRequest{Client: c, Group: "g", Offset: at, SysFlag: PullSubscription}
		}
		c := connect("first")
		f.expect(pull(c, 150), core.CodePullOffsetMoved, 3)
		f.reads(pull(c, 3))
		f.expect(pull(connect("second"), 150), core.CodeSuccess, 160)
		f.commits(c, "g", 40)
		f.expect(pull(connect("from the other site"), 150), core.CodePullOffsetMoved, 40)
	})
}

func TestAQueryDoesNotEmptyALiteConsumersBuffer(t *testing.T) {
	for _, reconnects := range []bool{false, true} {
		withFork(t, func(f *forked) {
			a := connect("a")
			f.commits(a, "g", 60)
			f.expect(litePull(a, "g", 110), core.CodePullOffsetMoved, 10)
			if reconnects {
				a = connect("a")
			}
			f.Offsets.QueryFor(a, "g", "orders", 0, true)
			f.reads(litePull(a, "g", 10))
			if f.commits(a, "g", 110) {
				f.t.Errorf("reconnects %v: its old offset was stored", reconnects)
			}
		})
	}
}

func TestAConsumerWithAFullBufferFollowsANewLeader(t *testing.T) {
	withFork(t, func(f *forked) {
		f.reads(pushPull(connect("a"), 10, 10))
		f.reopen()
		a := connect("a")
		if f.commits(connect("b"), "g", 90) || !f.commits(a, "g", 100) {
			f.t.Fatal("want only the known consumer's commit to be stored")
		}
		time.Sleep(2 * fork.RejoinTime)
		f.expect(pushPull(a, 138, 100), core.CodeSuccess, 160)
	})
}

func TestAnOperatorCanSetAnOffset(t *testing.T) {
	withFork(t, func(f *forked) {
		if !f.sets(connect("mqadmin"), "g", 90) {
			f.t.Fatal("the offset was rejected")
		}
		f.expect(pushPull(connect("a"), 90, 90), core.CodeSuccess, 122)
		c := connect("") // a consumer that waits for its commits
		f.sets(c, "g", 140)
		f.expect(pushPull(c, 140, 140), core.CodePullOffsetMoved, 90)
		if got := offsetOf(f.t, f.Service, "g"); got != 90 {
			f.t.Errorf("the group is at %d", got)
		}
	})
}

func TestAPositionFromTheOtherLogNamesNoMessage(t *testing.T) {
	withFork(t, func(f *forked) {
		c, result := connect("a"), make(chan *core.Error, 1)
		done := func(err *core.Error) { result <- err }
		half := sendHalf(f.t, f.Service, c, "b")
		v, _ := f.store.MessageAt(half.Position)
		decide := func(id string, decision int32) *core.Error {
			f.Transactions.End(&EndTxn{Group: "pg", Offset: half.QueueOffset, Position: half.Position, IDs: []string{id, ""}, Decision: decision}, done)
			return <-result
		}
		if decide("other", TxnRollback) == nil || decide("other", TxnCommit) == nil || decide(prop(v, "UNIQ_KEY"), TxnCommit) != nil {
			f.t.Fatal("want only the decision with the message's ID to succeed")
		}
		v = awaitMessage(f.t, f.Service, nil, "orders", 160)
		for id, want := range map[string]bool{"other": false, prop(v, "UNIQ_KEY"): true, "": true,
			string(message.AppendOffsetID(nil, v.StoreHost(), v.Position())): true} {
			f.SendBack(c, &SendBackRequest{Group: "g", Position: v.Position(), ID: id}, done)
			if err := <-result; (err == nil) != want {
				f.t.Errorf("send-back of %q: %v", id, err)
			}
		}
	})
}

// While leaders change, a follower serves pulls for a moment, and the new leader may already store messages.
func TestAFollowerDoesNotMakeAConsumerGoBack(t *testing.T) {
	withFork(t, func(f *forked) {
		f.reads(pushPull(connect("a"), 10, 10))
		f.reopen()
		f.produce(1)
		local := pushPull(connect("a"), 160, 10)
		local.Follower, local.LeaderUnreachable = true, true
		local.SysFlag, local.SuspendMillis = local.SysFlag|PullSuspend, 1000
		f.expect(local, core.CodePullNotFound, 160)
		f.expect(pushPull(connect("a"), 160, 10), core.CodeSuccess, 161)

		local.Group = ToolsGroup // it is never moved back
		f.expect(local, core.CodeSuccess, 161)
	})
}

// A pull can be accepted by the leader, and served after another replica has taken over and stored a message.
func TestAFormerLeaderDoesNotMakeAConsumerGoBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disks := [3]*vfs.Mem{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}
		leader, replicas := openTrio(t, disks, shard.Epoch{})
		sendAndConsume(t, leader, 10)
		point := fork.Point{Pos: leader.Shard().Log().EndPos(), Micros: time.Now().UnixMicro()}
		closeAll(replicas)

		leader, replicas = openTrio(t, disks, shard.Epoch{Forced: []fork.Point{point}})
		defer closeAll(replicas)
		former := &forked{Service: leader, t: t}
		former.produce(150)
		former.reads(pushPull(connect("a"), 10, 10))
		synctest.Wait() // the record that the consumer has started in this log is saved in the background

		other := slices.IndexFunc(replicas, func(s *Service) bool { return s != leader })
		leader.Shard().Transfer(uint64(other + 1))
		time.Sleep(5 * time.Second)
		current := &forked{Service: replicas[other], t: t}
		current.produce(1)
		time.Sleep(time.Second)
		if end := former.Shard().Log().EndPos(); end != current.Shard().Log().EndPos() {
			t.Fatalf("the former leader is behind, at %d", end)
		}

		late, started := pushPull(connect("a"), 160, 10), time.Now()
		late.SysFlag, late.SuspendMillis = late.SysFlag|PullSuspend, 15_000
		former.expect(late, core.CodePullNotFound, 160)
		if waited := time.Since(started); waited > 0 {
			t.Errorf("the former leader held the pull for %v", waited)
		}
		current.expect(pushPull(connect("a"), 160, 10), core.CodeSuccess, 161)
	})
}
