package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// fillRange sends n messages to three queues, a millisecond apart, and between those of another topic. It returns their
// tags, newest first.
func fillRange(t *testing.T, s *Service, n, size int) (tags []string) {
	c := core.NewClient(addr, "remoting")
	for i := range n {
		tags = slices.Insert(tags, 0, fmt.Sprint("t", i))
		ok(t, send(t, s, c, header("orders", tags[0], int32(i*i%7%3)), strings.Repeat("x", size)))
		ok(t, send(t, s, c, header("others", "other", 0), "other"))
		time.Sleep(time.Millisecond)
	}
	return tags
}

func openRange(t *testing.T, s *Service, q inspect.RangeQuery) *RangeReader {
	t.Helper()
	r, err := s.Inspect.OpenRange(q)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func readRange(r *RangeReader) (tags []string, all []message.View, err error) {
	for {
		page, err := r.Next()
		if len(page) == 0 {
			return tags, all, err
		}
		for _, v := range page {
			tags, all = append(tags, string(message.Property(v.Properties(), message.PropTags))), append(all, slices.Clone(v))
		}
	}
}

var wholeRange = inspect.RangeQuery{Topic: "orders", ToMillis: 1 << 60}

func TestRangeIsReadNewestFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.OS{}, t.TempDir(), func(o *core.Options) { o.SegmentBytes, o.Durable = 128<<10, false })
		defer s.Close()
		want := fillRange(t, s, 600, 500)
		got, all, err := readRange(openRange(t, s, wholeRange))
		if err != nil || !slices.Equal(got, want) {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
		q := inspect.RangeQuery{Topic: "orders", FromMillis: all[500].StoreTime(), ToMillis: all[9].StoreTime()}
		for before, want := range map[int64][]string{0: want[10:501], all[99].Position(): want[100:501], 1: nil} {
			q.Before = before
			r := openRange(t, s, q)
			if got, _, err := readRange(r); err != nil || !slices.Equal(got, want) || int(r.Messages) != len(want) || r.DeletedUntil != 0 {
				t.Errorf("before %d: got %+v, %v, %v; want %v", before, r.RangeInfo, got, err, want)
			}
		}
	})
}

func TestRangeReportsRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := open(t, vfs.OS{}, t.TempDir(), func(o *core.Options) {
			o.SegmentBytes, o.RetentionBytes, o.Durable = 64<<10, 512<<10, false
		})
		defer s.Close()
		fillRange(t, s, 80, 4000)
		early := openRange(t, s, wholeRange)
		fillRange(t, s, 80, 4000)
		time.Sleep(time.Minute)
		if got, _, err := readRange(early); err != nil || early.Messages != 80 || len(got) == 0 || len(got) == 80 {
			t.Errorf("retention during a read: got %d of %d messages, %v; want only some of 80", len(got), early.Messages, err)
		}
		r := openRange(t, s, wholeRange)
		_, all, _ := readRange(r)
		if oldest := all[len(all)-1].StoreTime(); int(r.Messages) != len(all) || r.DeletedUntil < oldest-1 || r.DeletedUntil > oldest {
			t.Errorf("got %+v and %d messages since %d", r.RangeInfo, len(all), oldest)
		}
		if r := openRange(t, s, inspect.RangeQuery{Topic: "orders", FromMillis: r.DeletedUntil + 1, ToMillis: 1 << 60}); r.DeletedUntil != 0 {
			t.Errorf("a range after the deleted messages: got %+v", r.RangeInfo)
		}
	})
}

// brokenStore is an object store whose reads fail while down is set.
type brokenStore struct {
	objects.Store
	down atomic.Bool
}

func (s *brokenStore) Get(ctx context.Context, name string, from, size int64) (io.ReadCloser, error) {
	if s.down.Load() {
		return nil, errors.New("the store is down")
	}
	return s.Store.Get(ctx, name, from, size)
}

func TestRangeIncludesOffloadedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, store := t.TempDir(), &brokenStore{Store: objects.NewDirStore(vfs.OS{}, t.TempDir())}
		fs := tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: dir, Store: store, Prefix: "c/a/1", Cache: tiered.NewCache(0)})
		defer fs.Close()
		s := open(t, fs, dir, func(o *core.Options) {
			o.SegmentBytes, o.RetentionBytes, o.Offloader, o.KeepLocal, o.Durable = 64<<10, 128<<10, fs, time.Hour, false
		})
		defer s.Close()
		want := fillRange(t, s, 200, 4000)
		time.Sleep(time.Minute)
		if !s.store.Shard.Log().Segments()[6].Offloaded {
			t.Fatal("too few segments were offloaded")
		}
		if got, _, err := readRange(openRange(t, s, wholeRange)); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
		store.down.Store(true)
		if _, _, err := readRange(openRange(t, s, wholeRange)); err == nil || !strings.Contains(err.Error(), "the store is down") {
			t.Errorf("without the store: got %v", err)
		}
	})
}
