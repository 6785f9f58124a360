package shard

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Keys and tags are indexed correctly for consecutive messages whose properties have a common suffix. The random
// pieces produce suffixes of whole properties, partial properties and unterminated values.
func TestIndexingWithCommonPropertySuffixes(t *testing.T) {
	s := open(t, vfs.NewMem())
	defer s.Close()
	topic := putTopic(t, s, "orders")
	q, rng := topic.Queue(0), rand.New(rand.NewPCG(1, 2))
	pieces := []string{"KEYS\x01", "TAGS\x01", "CLUSTER\x01", "x", "y", " ", "\x02", "CLUSTER\x01x\x02", "TAGS\x01y\x02"}
	var runs [][]byte
	for range 500 {
		b := &Batch{}
		for range 8 {
			var run []byte
			for range rng.IntN(7) {
				run = append(run, pieces[rng.IntN(len(pieces))]...)
			}
			runs = append(runs, run)
			b.Put(Item{Queue: q}, &message.Draft{Topic: []byte(topic.Name), Properties: run, BornHost: host,
				StoreHost: host})
		}
		send(t, s, b)
	}
	want := map[string][]int64{}
	for offset, run := range runs {
		rows, err := q.Rows(nil, int64(offset), 1)
		if err != nil || len(rows) != 1 {
			t.Fatalf("offset %d: %v, %v", offset, rows, err)
		}
		if tag := message.Property(run, message.PropTags); rows[0].TagHash != message.TagHash(tag) {
			t.Errorf("%q has the tag hash %d, not that of %q", run, rows[0].TagHash, tag)
		}
		for property := range strings.SplitSeq(string(run), "\x02") {
			keys, ok := strings.CutPrefix(property, "KEYS\x01")
			if !ok {
				continue
			}
			for key := range message.Keys(keys) {
				want[key] = append(want[key], rows[0].Pos)
			}
		}
	}
	if len(want) < 20 {
		t.Fatalf("only %d keys were sent", len(want))
	}
	for key, positions := range want {
		var got []int64
		err := s.Index().Find(topic.Name, key, len(runs), func(pos int64) (take, more bool) {
			got = append(got, pos)
			return true, true
		})
		slices.Sort(got)
		if err != nil || !slices.Equal(got, positions) {
			t.Errorf("key %q is found at %v, %v; want %v", key, got, err, positions)
		}
	}
}
