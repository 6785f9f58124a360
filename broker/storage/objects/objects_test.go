package objects

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/contrailmq/contrail/broker/storage/objects/objectstest"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// stores are all kinds. A real server with the S3 API is among them when OBJECTS_S3 names an empty s3://BUCKET/PREFIX.
func stores(t *testing.T) map[string]Store {
	out := map[string]Store{"memory": NewFolder(vfs.NewMem(), "store"), "folder": open(t, t.TempDir()+"/new/place")}
	if real := os.Getenv("OBJECTS_S3"); real != "" {
		out["real"] = open(t, real)
		return out
	}
	objectstest.New(t)
	out["s3"] = open(t, "s3://"+objectstest.Bucket+"/some/where")
	return out
}

func open(t *testing.T, place string) Store {
	t.Helper()
	s, err := Open(place, S3{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func content(n int) []byte {
	rng, b := rand.NewPCG(uint64(n), 1), make([]byte, n+7)
	for i := 0; i < n; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], rng.Uint64())
	}
	return b[:n]
}

func TestAStoreKeepsObjects(t *testing.T) {
	for name, s := range stores(t) {
		t.Run(name, func(t *testing.T) { keeps(t, s) })
	}
}

func keeps(t *testing.T, s Store) {
	ctx := t.Context()
	list, err := s.List(ctx, "a")
	if err != nil || len(list) != 0 {
		t.Fatalf("an empty store has %v, %v", list, err)
	}
	_, err = s.Get(ctx, "a/none", 0, -1)
	if !errors.Is(err, ErrNone) {
		t.Fatalf("what is not there: %v", err)
	}
	sizes := []int{0, 1, 1 << 20, partSize + 5}
	for _, n := range sizes {
		err := s.Put(ctx, fmt.Sprintf("a/%09d", n), bytes.NewReader(content(n)), int64(n))
		if err != nil {
			t.Fatalf("%d bytes: %v", n, err)
		}
	}
	for _, n := range []int{1, partSize + 5} {
		err = s.Put(ctx, fmt.Sprintf("a/%09d", n), strings.NewReader("x"), 1)
		if !errors.Is(err, ErrExists) {
			t.Fatalf("put again: %v", err)
		}
	}
	err = s.Put(ctx, "ab/other", strings.NewReader("x"), 1)
	if err != nil {
		t.Fatal(err)
	}
	list, err = s.List(ctx, "a")
	if err != nil || len(list) != len(sizes) {
		t.Fatalf("list: %v, %v", list, err)
	}
	for i, n := range sizes {
		if want := (Object{fmt.Sprintf("%09d", n), int64(n)}); list[i] != want {
			t.Errorf("listed %v, expected %v", list[i], want)
		}
		gives(t, s, n)
	}
	for range 2 {
		err = s.Delete(ctx, "a/000000001")
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err = Read(ctx, s, "a/000000001", 9)
	if !errors.Is(err, ErrNone) {
		t.Fatalf("deleted: %v", err)
	}
}

func gives(t *testing.T, s Store, n int) {
	t.Helper()
	name, want := fmt.Sprintf("a/%09d", n), content(n)
	got, err := Read(t.Context(), s, name, int64(n))
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("%d of %d bytes, %v", len(got), n, err)
	}
	if n < 2 {
		return
	}
	_, err = Read(t.Context(), s, name, int64(n)-1)
	if err == nil {
		t.Error("more than the limit was read")
	}
	r, err := s.Get(t.Context(), name, 3, 7)
	if err != nil {
		t.Fatal(err)
	}
	got, err = io.ReadAll(r)
	if err != nil || !bytes.Equal(got, want[3:10]) {
		t.Errorf("range: %x, %v", got, err)
	}
	r.Close()
	_, err = s.Get(t.Context(), name, int64(n)-3, 7)
	if err == nil {
		t.Error("a range beyond the end was given")
	}
}

// TestAnObjectIsThereAsAWhole: a source that gives less or more than announced, or fails, leaves nothing.
func TestAnObjectIsThereAsAWhole(t *testing.T) {
	for name, s := range stores(t) {
		for what, r := range map[string]io.Reader{
			"short": strings.NewReader("12"), "long": strings.NewReader("1234"),
			"failing": io.MultiReader(strings.NewReader("12"), failing{}),
		} {
			err := s.Put(t.Context(), "whole/b", r, 3)
			if err == nil {
				t.Errorf("%s: %s was stored", name, what)
			}
		}
		list, err := s.List(t.Context(), "whole")
		if err != nil || len(list) != 0 {
			t.Errorf("%s: %v, %v", name, list, err)
		}
	}
}

type failing struct{}

func (failing) Read([]byte) (int, error) { return 0, errors.New("gone") }

// TestAFullFolder says so, and gives back what a part of the object took.
func TestAFullFolder(t *testing.T) {
	disk := vfs.NewMem()
	disk.Capacity = 1 << 20
	s := NewFolder(disk, "store")
	err := s.Put(t.Context(), "a/b", bytes.NewReader(content(1<<20+1)), 1<<20+1)
	if !errors.Is(err, ErrFull) {
		t.Fatalf("%v", err)
	}
	err = s.Put(t.Context(), "a/b", bytes.NewReader(content(1<<20)), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
}

// TestWhatAKilledProcessLeft is in no list, and goes after a day.
func TestWhatAKilledProcessLeft(t *testing.T) {
	disk := vfs.NewMem()
	s := NewFolder(disk, "store")
	now := time.Now()
	s.now = func() time.Time { return now }
	part := fmt.Sprintf("store/a/b.c.%d-12345678.part", now.Unix())
	f, err := disk.Create(part)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
	for _, later := range []time.Duration{23 * time.Hour, 2 * time.Hour} {
		left, _ := disk.List("store/a")
		now = now.Add(later)
		list, err := s.List(t.Context(), "a")
		if err != nil || len(list) != 0 || !slices.Equal(left, []string{"b.c." + part[12:]}) {
			t.Fatalf("%v of %v, %v", list, left, err)
		}
	}
	if left, _ := disk.List("store/a"); len(left) != 0 {
		t.Fatalf("still there: %v", left)
	}
}

// TestAStoreThatAnswersWrongly gives an error in time.
func TestAStoreThatAnswersWrongly(t *testing.T) {
	fake := objectstest.New(t)
	s := open(t, "s3://"+objectstest.Bucket)
	err := s.Put(t.Context(), "a", strings.NewReader("0123456789"), 10)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	t.Cleanup(func() { close(done) })
	for what, fault := range map[string]func(w http.ResponseWriter, r *http.Request) bool{
		"ignores the range": func(w http.ResponseWriter, r *http.Request) bool {
			r.Header.Del("Range")
			return false
		},
		"says nothing": func(w http.ResponseWriter, r *http.Request) bool {
			select {
			case <-done:
			case <-r.Context().Done():
			}
			return true
		},
		"stops in the middle": func(w http.ResponseWriter, r *http.Request) bool {
			w.Header().Set("Content-Length", "4")
			w.Header().Set("Last-Modified", "Thu, 24 Dec 2026 08:00:00 GMT")
			w.WriteHeader(http.StatusPartialContent)
			_, _ = w.Write([]byte("34"))
			_ = http.NewResponseController(w).Flush()
			select {
			case <-done:
			case <-r.Context().Done():
			}
			return true
		},
		"refuses": func(w http.ResponseWriter, r *http.Request) bool {
			w.WriteHeader(http.StatusForbidden)
			return true
		},
	} {
		fake.SetFault(fault)
		impatient, err := OpenS3(S3{Bucket: objectstest.Bucket, Patience: 100 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		r, err := impatient.Get(t.Context(), "a", 3, 4)
		if err == nil {
			_, err = io.ReadAll(r)
			r.Close()
		}
		if err == nil || errors.Is(err, ErrNone) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

func TestPlaces(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL_S3", "127.0.0.1:9000")
	for place, want := range map[string]string{
		"": "no folder", "ftp://host/x": "not ftp", "s3://": "no bucket", "s3://b/x": "a URL like",
	} {
		_, err := Open(place, S3{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, expected %q", place, err, want)
		}
	}
	objectstest.New(t)
	err := open(t, "s3://other/x").Put(context.Background(), "a", strings.NewReader("x"), 1)
	if err == nil || !strings.Contains(err.Error(), "no bucket other") {
		t.Errorf("%v", err)
	}
}
