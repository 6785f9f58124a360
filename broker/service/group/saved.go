package group

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/gzip"

	"github.com/contrailmq/contrail/broker/storage/statefile"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// A Snapshot is saved after every change, and names repeat in it, so the file is compressed. While nothing changes, only
// the file's modification time is renewed.
const (
	savedFile     = "clients.json.gz"
	plainFile     = "clients.json" // as releases up to 0.6.0 saved it
	maxSavedBytes = 256 << 20      // before compression; enough for a few million consumers
)

// Save replaces the snapshot that is saved in dir. It does not sync the file.
func (r *Snapshot) Save(dir string) error {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err != nil {
		return err
	}
	if err := json.NewEncoder(w).Encode(r); err != nil {
		return err
	}
	if err := w.Close(); err != nil {
		return err
	}
	if err := vfs.ReplaceFile(vfs.OS{}, filepath.Join(dir, savedFile), packed.Bytes()); err != nil {
		return err
	}
	_ = os.Remove(filepath.Join(dir, plainFile)) // there usually is none
	return RenewSaved(dir, time.UnixMilli(r.AtMillis))
}

// RenewSaved records that the snapshot in dir is still true at the given time.
func RenewSaved(dir string, now time.Time) error {
	return os.Chtimes(filepath.Join(dir, savedFile), now, now)
}

// LoadSaved returns the snapshot that is saved in dir, or nil if there is none or it is damaged.
func LoadSaved(dir string) *Snapshot {
	r := new(Snapshot)
	// Save removes the plain file, so one that exists was written later, before an upgrade.
	if statefile.Read(vfs.OS{}, filepath.Join(dir, plainFile), maxSavedBytes, r) == nil {
		return r
	}
	f, err := os.Open(filepath.Join(dir, savedFile))
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	unpacked, err := gzip.NewReader(f)
	if err != nil {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(unpacked, maxSavedBytes))
	if err != nil || json.Unmarshal(text, r) != nil {
		return nil
	}
	r.AtMillis = info.ModTime().UnixMilli()
	return r
}
