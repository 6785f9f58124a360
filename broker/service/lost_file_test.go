package service

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/service/pop"
	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// openWithoutFiles returns a broker that had three files of retained messages, and has lost some with their indexes. File i
// has the offsets 2i and 2i+1 in two queues of "orders", and was stored at times[i]. It needs synctest's clock.
func openWithoutFiles(t *testing.T, lost ...int) (k *keyedTest, times []int64) {
	options := func(o *core.Options) {
		o.SegmentBytes, o.Retention = 64<<10, func() shard.Retention { return shard.Retention{Age: time.Minute} }
	}
	k = &keyedTest{T: t, disk: vfs.NewMem(), c: core.NewClient(addr, "grpc")}
	k.s = open(t, k.disk, "log", options)
	k.set(true)
	topic := catalog.NewTopic("orders", 2)
	topic.Attributes = map[string]string{catalog.KeepFor: fmt.Sprint(time.Hour.Milliseconds())}
	if err := k.s.Admin.PutTopic(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		for seq := k.s.Shard().Log().ActiveSeq(); seq == k.s.Shard().Log().ActiveSeq(); {
			ok(t, send(t, k.s, k.c, header("filler", "x", 0), strings.Repeat("x", 4<<10)))
		}
		time.Sleep(5 * time.Minute) // too long for the files to be merged
		times = append(times, time.Now().UnixMilli())
		for i := range int32(4) {
			ok(t, send(t, k.s, k.c, header("orders", "a", i%2), "paid"))
		}
		k.fillSegments()
	}
	time.Sleep(2 * time.Minute)
	k.s.Close()
	files, err := shard.VerifyRetained(k.disk, "log")
	if err != nil || len(files) != 3 {
		t.Fatalf("got files %v, %v", files, err)
	}
	for _, i := range lost {
		if err := errors.Join(k.disk.Remove(files[i].Path), k.disk.Remove(strings.TrimSuffix(files[i].Path, "kept")+"kix")); err != nil {
			t.Fatal(err)
		}
	}
	k.s, k.c = open(t, k.disk, "log", options), core.NewClient(addr, "grpc")
	return k, times
}

func TestSuggestedResetsSkipOnlyTheLostFiles(t *testing.T) {
	command := regexp.MustCompile(`reset-offset (\S+) .* --queue (\d) --offset (\d+)$`)
	for _, lost := range [][]int{{0}, {1}, {2}, {0, 2}, {0, 1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			k, _ := openWithoutFiles(t, lost...)
			defer k.s.Close()
			var next [2]int64
			for group, receive := range map[string]func(int32) []byte{
				"pull": func(id int32) []byte {
					r := pullOnce(k.s, &PullRequest{Client: k.c, Group: "pull", Topic: "orders", QueueID: id, ExpressionType: "TAG",
						Subscription: "*", Offset: next[id]})
					next[id] = r.NextBegin
					return r.Body
				},
				"pop": func(id int32) []byte {
					return popOnce(k.s, popRequest(k.c, 8, func(r *pop.Request) { r.Group, r.QueueID = "pop", id })).Body
				},
			} {
				var got, want []string
				for round := range int32(24) {
					for _, v := range parseAll(receive(round % 2)) {
						got = append(got, fmt.Sprint(v.QueueID(), v.QueueOffset()))
					}
					if m := command.FindStringSubmatch(k.s.Inspect.Node().MissingMessages); m != nil {
						id, _ := strconv.Atoi(m[2])
						to, _ := strconv.Atoi(m[3])
						if _, err := k.s.Offsets.Reset(ResetRequest{Group: m[1], Topic: "orders", QueueID: int32(id), Offset: int64(to)}); err != nil {
							t.Fatal(err)
						}
					}
				}
				for i := range 12 {
					if !slices.Contains(lost, i%6/2) {
						want = append(want, fmt.Sprint(i/6, i%6))
					}
				}
				if slices.Sort(got); !slices.Equal(got, want) {
					t.Errorf("without files %v, %s received %q, want %q", lost, group, got, want)
				}
			}
		})
	}
}

func TestResetByTimeBesideALostFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, times := openWithoutFiles(t, 1)
		defer k.s.Close()
		for millis, want := range map[int64]int64{0: 0, times[0]: 0, times[1]: 2, times[2] + 900: 6, -1: 6} {
			got, err := k.s.Offsets.Reset(ResetRequest{Group: "g", Topic: "orders", Offset: -1, Millis: millis})
			if err != nil || got[0].To != want {
				t.Errorf("reset to time %d: got %+v, %v, want offset %d", millis, got, err, want)
			}
		}
	})
}
