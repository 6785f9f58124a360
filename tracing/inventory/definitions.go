package inventory

import (
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// definitions are the files that define a database. All paths are relative to the engine's directory.
type definitions struct {
	Tables map[string]string `json:"tables"` // the directory of each table
	Files  map[string]string `json:"files"`  // contents, by path
	// Views holds only checksums, by path. A view cannot be put back, because its ID may have been dropped since.
	Views map[string]uint32 `json:"views"`
}

// attach matches the start of a definition, and captures the kind of object and its ID.
var attach = regexp.MustCompile(`^ATTACH ([A-Z ]+) _ UUID '([0-9a-f-]{36})'`)

func storeDir(id string) string { return filepath.Join("store", id[:3], id) }

// readDefinitions reads the definitions of a database and of its permanent tables and views.
func readDefinitions(o *Options) (definitions, error) {
	d := definitions{Tables: map[string]string{}, Files: map[string]string{}, Views: map[string]uint32{}}
	read := func(path string) (text, kind, id string, err error) {
		b, err := os.ReadFile(filepath.Join(o.Dir, path))
		if m := attach.FindSubmatch(b); m != nil {
			kind, id = string(m[1]), string(m[2])
		}
		return string(b), kind, id, err
	}
	path := filepath.Join("metadata", o.Database+".sql")
	text, kind, id, err := read(path)
	if err != nil || kind != "DATABASE" {
		return d, ignoreMissing(err)
	}
	d.Files[path] = text
	entries, err := os.ReadDir(filepath.Join(o.Dir, storeDir(id)))
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), ".sql")
		if !ok || !o.Permanent(name) {
			continue
		}
		path := filepath.Join(storeDir(id), e.Name())
		text, kind, id, err := read(path)
		switch {
		case err != nil:
			return d, err
		case kind == "TABLE":
			d.Tables[name], d.Files[path] = storeDir(id), text
			d.Files[filepath.Join(storeDir(id), "format_version.txt")] = "1"
		default:
			d.Views[path] = crc32.Checksum([]byte(text), castagnoli)
		}
	}
	return d, ignoreMissing(err)
}

// ttlParts matches the parts of a definition that a change of the retention alters.
var ttlParts = regexp.MustCompile(`toIntervalSecond\(\d+\)|, materialize_ttl_recalculate_only = 1`)

// onlyTTLDiffers reports whether a definition differs from the saved one only in its TTL. That is normal during a rolling
// change of trail.keepFor, because each node alters the TTL in every replica of the trail.
func (d *definitions) onlyTTLDiffers(dir, path string) bool {
	saved, isTable := d.Files[path]
	b, err := os.ReadFile(filepath.Join(dir, path))
	return isTable && err == nil && ttlParts.ReplaceAllString(string(b), "") == ttlParts.ReplaceAllString(saved, "")
}

// changed returns the paths of the definitions that are missing or different. A table that has only gained
// Options.AddedColumns counts as unchanged.
func (d *definitions) changed(o *Options) (paths []string, failed error) {
	check := func(path string, same func([]byte) bool) {
		b, err := os.ReadFile(filepath.Join(o.Dir, path))
		if err != nil && !damaged(err) {
			failed = err
		} else if err != nil || !same(b) {
			paths = append(paths, path)
		}
	}
	for path, text := range d.Files {
		check(path, func(b []byte) bool {
			return string(b) == text || strings.Replace(string(b), o.AddedColumns, "", 1) == text
		})
	}
	for path, sum := range d.Views {
		check(path, func(b []byte) bool { return crc32.Checksum(b, castagnoli) == sum })
	}
	return paths, failed
}

// restore puts back a definition, or removes it if it is a view's.
func (d *definitions) restore(dir, path string) error {
	if text, ok := d.Files[path]; ok {
		return writeFile(filepath.Join(dir, path), []byte(text))
	}
	return ignoreMissing(os.Remove(filepath.Join(dir, path)))
}

func writeFile(name string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o750); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(vfs.OS{}, name, data)
}

// damaged reports whether a failure to read a file means that its contents are gone.
func damaged(err error) bool { return errors.Is(err, fs.ErrNotExist) || platform.Is(err, syscall.EIO) }
