package shard

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/crc32"
	"reflect"
	"testing"

	"github.com/contrailmq/contrail/broker/state/catalog"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/locks"
	"github.com/contrailmq/contrail/broker/state/offset"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// compareHashes runs the checkpoint comparison on one of three replicas. That replica's hashes are own, and the other
// two report theirs. It returns the error that stops the replica, if any.
func compareHashes(t *testing.T, own, theirs []partHash) error {
	t.Helper()
	s := stepped(t, vfs.NewMem(), 1, 2, 3)
	for id, hashes := range map[uint64][]partHash{1: own, 2: theirs, 3: theirs} {
		s.checkpoints.onHashes(peerMessage{from: id, kind: PeerCheckpointHash, body: encodeHashes(7, hashes)})
	}
	return s.Failed()
}

func hashesOf(c *checkpoint, without ...part) (out []partHash) {
	for _, h := range c.hashes() {
		if len(without) == 0 || h.part != without[0] {
			out = append(out, h)
		}
	}
	return out
}

// Replicas of different versions compare only the checkpoint parts that both know, so an extra part does not count as
// divergence. A difference in a shared part does.
func TestHashesCompareOnlySharedParts(t *testing.T) {
	c := &checkpoint{Applied: 7, Voters: []uint64{1, 2, 3},
		Topics: []catalog.Entry{{Topic: catalog.NewTopic("orders", 4)}}}
	more := append(hashesOf(c), partHash{part: 60_000, hash: make([]byte, hashBytes)})
	if err := compareHashes(t, more, hashesOf(c)); err != nil {
		t.Errorf("replica with an extra part: %v", err)
	}
	if err := compareHashes(t, hashesOf(c, partQueues), more); err != nil {
		t.Errorf("replica with a missing part: %v", err)
	}
	other := *c
	other.Topics = nil
	if err := compareHashes(t, more, hashesOf(&other)); !errors.Is(err, ErrDiverged) {
		t.Errorf("different topics: got %v, want ErrDiverged", err)
	}
}

// Older versions sent one hash of the whole checkpoint. It must not be decoded as a list of part hashes.
func TestLegacyHashIsIgnored(t *testing.T) {
	if _, ok := decodeHashes(make([]byte, 8+32)); ok {
		t.Error("a legacy whole-checkpoint hash was accepted")
	}
}

// This test pins the number of fields in each type that the checkpoint hashes cover. If you add a field, give its part
// a new number as DESIGN.md describes, and then update the count here.
func TestCheckpointFieldCounts(t *testing.T) {
	for typ, n := range map[reflect.Type]int{
		reflect.TypeFor[checkpoint](): 23, reflect.TypeFor[entry.Floor](): 4, reflect.TypeFor[joint](): 4, reflect.TypeFor[catalog.Topic](): 8,
		reflect.TypeFor[catalog.Entry](): 3, reflect.TypeFor[expiredTopic](): 4, reflect.TypeFor[expiredQueue](): 2,
		reflect.TypeFor[catalog.Group](): 16, reflect.TypeFor[catalog.RetryPolicy](): 3,
		reflect.TypeFor[catalog.ExponentialRetryPolicy](): 3,
		reflect.TypeFor[catalog.CustomizedRetryPolicy]():  1, reflect.TypeFor[catalog.GroupSubscription](): 4,
		reflect.TypeFor[offset.Key]():    3,
		reflect.TypeFor[offset.Commit](): 3, reflect.TypeFor[offset.Saved](): 2, reflect.TypeFor[queueEnd](): 4,
		reflect.TypeFor[locks.Lock](): 4, reflect.TypeFor[locks.Queue](): 3,
	} {
		if got := typ.NumField(); got != n {
			t.Errorf("%v has %d fields, but the checkpoint parts cover %d", typ, got, n)
		}
	}
}

// Changing any field of a checkpoint changes a hash, so that no divergence goes unnoticed.
func TestEachFieldChangesAHash(t *testing.T) {
	full := func() *checkpoint {
		c := &checkpoint{}
		fillValue(reflect.ValueOf(c).Elem(), new(int64))
		return c
	}
	same := encodeHashes(0, full().hashes())
	paths := 0
	walk(reflect.ValueOf(full()).Elem(), "", func(path string) {
		paths++
		c := full()
		changeAt(reflect.ValueOf(c).Elem(), "", path)
		if path == ".Version" || path == ".Sealed" { // local to each replica
			return
		}
		if path == ".Topics.BySend" || path == ".Groups.CreatedMillis" { // a replica lacks them if 0.7.0 applied the entry
			return
		}
		if string(encodeHashes(0, c.hashes())) == string(same) {
			t.Errorf("%s is not covered by any hash", path)
		}
	})
	if paths < 40 {
		t.Errorf("only %d fields were checked", paths)
	}
}

// fillValue recursively fills v with distinct values.
func fillValue(v reflect.Value, n *int64) {
	*n++
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fillValue(v.Field(i), n)
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillValue(v.Elem(), n)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillValue(v.Index(0), n)
	case reflect.Map:
		v.Set(reflect.ValueOf(map[string]string{"k": "v"}))
	default:
		setValue(v, *n)
	}
}

func setValue(v reflect.Value, n int64) {
	switch v.Kind() {
	case reflect.String:
		v.SetString(string(rune('a' + n)))
	case reflect.Bool:
		v.SetBool(!v.Bool())
	case reflect.Uint8, reflect.Uint64:
		v.SetUint(uint64(n))
	case reflect.Int, reflect.Int32, reflect.Int64:
		v.SetInt(n)
	}
}

// walk calls f with the path of each leaf value in v.
func walk(v reflect.Value, path string, f func(string)) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			walk(v.Field(i), path+"."+v.Type().Field(i).Name, f)
		}
	case reflect.Pointer:
		walk(v.Elem(), path, f)
	case reflect.Slice:
		walk(v.Index(0), path, f)
	default:
		f(path)
	}
}

func changeAt(v reflect.Value, path, want string) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			changeAt(v.Field(i), path+"."+v.Type().Field(i).Name, want)
		}
	case reflect.Pointer:
		changeAt(v.Elem(), path, want)
	case reflect.Slice:
		changeAt(v.Index(0), path, want)
	case reflect.Map:
		if path == want {
			v.Set(reflect.ValueOf(map[string]string{"k": "w"}))
		}
	default:
		if path == want {
			setValue(v, 1_000_000)
		}
	}
}

// A checkpoint with state that this version does not know must be rejected. Installing it would silently drop that
// state, and the replica would diverge.
func TestCheckpointWithUnknownStateIsRejected(t *testing.T) {
	s := stepped(t, vfs.NewMem())
	s.Command(entry.KindTopicPut, topicBody(t, "orders"))
	quiesce(t, s)
	b, err := s.checkpoints.checkpoint(1).encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := decodeCheckpoint(b); err != nil {
		t.Fatal(err)
	}
	state := map[string]any{}
	if err := json.Unmarshal(b[4:], &state); err != nil {
		t.Fatal(err)
	}
	state["of a newer version"] = []int{1}
	if _, err := decodeCheckpoint(encodeCheckpointJSON(t, state)); !errors.Is(err, errUnknownState) {
		t.Fatalf("%v", err)
	}
}

// encodeCheckpointJSON encodes state as JSON with a checkpoint file's checksum.
func encodeCheckpointJSON(t *testing.T, state any) []byte {
	t.Helper()
	body, err := json.Marshal(state)
	if err != nil {
		t.Fatal(err)
	}
	return append(binary.LittleEndian.AppendUint32(nil, crc32.Checksum(body, castagnoli)), body...)
}
