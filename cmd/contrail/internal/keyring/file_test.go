package keyring

import (
	"bytes"
	"crypto/rand"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
)

func TestKeyFileIsRestoredUnlessItWasReplaced(t *testing.T) {
	path := filepath.Join(t.TempDir(), primaryKeyFile)
	load := func(stored, secondary []byte) []byte {
		t.Helper()
		_ = os.Remove(path)
		if stored != nil {
			if err := os.WriteFile(path, stored, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		key, err := loadPrimaryKey(path, secondary, slog.New(slog.DiscardHandler))
		if saved, _ := os.ReadFile(path); err != nil || len(key) != keyFileBytes || !bytes.Equal(saved, key) {
			t.Fatalf("got key %x, %v, and the file has %x", key, err, saved)
		}
		return key
	}
	key := load(nil, nil)
	flipped, halfZeroed := bytes.Clone(key), bytes.Clone(key)
	flipped[7] ^= 4
	clear(halfZeroed[5:])
	for _, damaged := range [][]byte{nil, {}, key[:20], flipped, halfZeroed, make([]byte, keyFileBytes)} {
		if got := load(damaged, nil); !bytes.Equal(got, key) {
			t.Fatalf("with %x in the file, got key %x, want %x", damaged, got, key)
		}
	}
	if bytes.Equal(load(nil, key), key) {
		t.Error("a rotation kept the old key")
	}
	other := make([]byte, keyFileBytes)
	_, _ = rand.Read(other)
	if !bytes.Equal(load(other, nil), other) || !bytes.Equal(load(nil, nil), other) {
		t.Error("a key that the operator put in place was not adopted")
	}
	for _, name := range []string{path, path + ".copy"} {
		if err := os.Truncate(name, 10); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := loadPrimaryKey(path, nil, slog.New(slog.DiscardHandler)); err == nil {
		t.Error("a new key replaced two damaged files")
	}
}
