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

// stores returns one store of each kind. If OBJECTS_S3 names an empty s3://BUCKET/PREFIX, that bucket is used instead
// of the fake S3 server.
func stores(t *testing.T) map[string]Store {
	out := map[string]Store{"memory": NewDirStore(vfs.NewMem(), "store"), "folder": open(t, t.TempDir()+"/new/place")}
	if real := os.Getenv("OBJECTS_S3"); real != "" {
		out["real"] = open(t, real)
		return out
	}
	objectstest.New(t)
	out["s3"] = open(t, "s3://"+objectstest.Bucket+"/some/where")
	return out
}

func open(t *testing.T, location string) Store {
	t.Helper()
	s, err := Open(location, S3{})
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

func TestStoreOperations(t *testing.T) {
	for name, s := range stores(t) {
		t.Run(name, func(t *testing.T) { testStoreOperations(t, s) })
	}
}

func testStoreOperations(t *testing.T, s Store) {
	ctx := t.Context()
	list, err := s.List(ctx, "a")
	if err != nil || len(list) != 0 {
		t.Fatalf("List of an empty store = %v, %v, want no objects", list, err)
	}
	_, err = s.Get(ctx, "a/none", 0, -1)
	if !errors.Is(err, ErrNotFound) {
		t.Fatalf("Get of a missing object: got %v, want ErrNotFound", err)
	}
	sizes := []int{0, 1, 1 << 20, partSize + 5}
	for _, n := range sizes {
		err := s.Put(ctx, fmt.Sprintf("a/%09d", n), bytes.NewReader(content(n)), int64(n))
		if err != nil {
			t.Fatalf("Put of %d bytes: %v", n, err)
		}
	}
	for _, n := range []int{1, partSize + 5} {
		err = s.Put(ctx, fmt.Sprintf("a/%09d", n), strings.NewReader("x"), 1)
		if !errors.Is(err, ErrExists) {
			t.Fatalf("second Put: got %v, want ErrExists", err)
		}
	}
	err = s.Put(ctx, "ab/other", strings.NewReader("x"), 1)
	if err != nil {
		t.Fatal(err)
	}
	list, err = s.List(ctx, "a")
	if err != nil || len(list) != len(sizes) {
		t.Fatalf("List = %v, %v, want one object per size", list, err)
	}
	for i, n := range sizes {
		if want := (Object{fmt.Sprintf("%09d", n), int64(n)}); list[i] != want {
			t.Errorf("listed %v, want %v", list[i], want)
		}
		checkObject(t, s, n)
	}
	for range 2 {
		err = s.Delete(ctx, "a/000000001")
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err = Read(ctx, s, "a/000000001", 9)
	if !errors.Is(err, ErrNotFound) {
		t.Fatalf("Read after Delete: got %v, want ErrNotFound", err)
	}
}

func checkObject(t *testing.T, s Store, n int) {
	t.Helper()
	name, want := fmt.Sprintf("a/%09d", n), content(n)
	got, err := Read(t.Context(), s, name, int64(n))
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("Read returned %d bytes, want the %d that were stored; error: %v", len(got), n, err)
	}
	if n < 2 {
		return
	}
	_, err = Read(t.Context(), s, name, int64(n)-1)
	if err == nil {
		t.Error("Read accepted an object larger than the limit")
	}
	r, err := s.Get(t.Context(), name, 3, 7)
	if err != nil {
		t.Fatal(err)
	}
	got, err = io.ReadAll(r)
	if err != nil || !bytes.Equal(got, want[3:10]) {
		t.Errorf("Get of bytes 3 to 10 returned wrong data: %x, %v", got, err)
	}
	r.Close()
	_, err = s.Get(t.Context(), name, int64(n)-3, 7)
	if err == nil {
		t.Error("Get accepted a range past the end of the object")
	}
}

// If the source fails, or is shorter or longer than the declared size, no object is created.
func TestPutIsAtomic(t *testing.T) {
	for name, s := range stores(t) {
		for what, r := range map[string]io.Reader{
			"short": strings.NewReader("12"), "long": strings.NewReader("1234"),
			"failing": io.MultiReader(strings.NewReader("12"), failingReader{}),
		} {
			err := s.Put(t.Context(), "whole/b", r, 3)
			if err == nil {
				t.Errorf("%s: Put succeeded with a %s source", name, what)
			}
		}
		list, err := s.List(t.Context(), "whole")
		if err != nil || len(list) != 0 {
			t.Errorf("%s: List = %v, %v, want no objects", name, list, err)
		}
	}
}

type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { return 0, errors.New("gone") }

// A Put that runs out of space returns ErrFull and frees the space of the partial object.
func TestPutOnFullDisk(t *testing.T) {
	disk := vfs.NewMem()
	disk.SetCapacity(1 << 20)
	s := NewDirStore(disk, "store")
	err := s.Put(t.Context(), "a/b", bytes.NewReader(content(1<<20+1)), 1<<20+1)
	if !errors.Is(err, ErrFull) {
		t.Fatalf("%v", err)
	}
	err = s.Put(t.Context(), "a/b", bytes.NewReader(content(1<<20)), 1<<20)
	if err != nil {
		t.Fatal(err)
	}
}

// The temporary file of a killed process is never listed, and is removed after a day.
func TestAbandonedTemporaryFiles(t *testing.T) {
	disk := vfs.NewMem()
	s := NewDirStore(disk, "store")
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
			t.Fatalf("List = %v with files %v on disk, want no objects and the temporary file; error: %v", list, left, err)
		}
	}
	if left, _ := disk.List("store/a"); len(left) != 0 {
		t.Fatalf("files left after a day: %v", left)
	}
}

// A server that misbehaves causes an error instead of a hang or wrong data.
func TestMisbehavingS3Server(t *testing.T) {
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
		"never responds": func(w http.ResponseWriter, r *http.Request) bool {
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
		impatient, err := OpenS3(S3{Bucket: objectstest.Bucket, Timeout: 100 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		r, err := impatient.Get(t.Context(), "a", 3, 4)
		if err == nil {
			_, err = io.ReadAll(r)
			r.Close()
		}
		if err == nil || errors.Is(err, ErrNotFound) {
			t.Errorf("server %s: got %v, want an error other than ErrNotFound", what, err)
		}
	}
}

func TestInvalidLocations(t *testing.T) {
	t.Setenv("AWS_ENDPOINT_URL_S3", "127.0.0.1:9000")
	for location, want := range map[string]string{
		"": "no directory", "ftp://host/x": "not ftp", "s3://": "missing bucket", "s3://b/x": "a URL like",
	} {
		_, err := Open(location, S3{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Open(%q): got %v, want an error containing %q", location, err, want)
		}
	}
	objectstest.New(t)
	err := open(t, "s3://other/x").Put(context.Background(), "a", strings.NewReader("x"), 1)
	if err == nil || !strings.Contains(err.Error(), "bucket other does not exist") {
		t.Errorf("%v", err)
	}
}
