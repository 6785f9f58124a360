package engine

import (
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/platform"
)

// published pins the chDB npm package that contains the library for each architecture. Packages are
// verified by digest, and DESIGN.md describes how to upgrade them. For amd64, versions 26.5.2 and
// 26.5.3 contain the same library. A zero or empty field is unknown and not checked; the package
// digest covers it.
var published = map[string]artifact{
	"amd64": {
		name: "@chdb/lib-linux-x64-gnu", version: "26.5.3", file: "lib-linux-x64-gnu-26.5.3.tgz", bytes: 166572008,
		sha512: "fPrLmRt5Moor9yGz4mazbrNje4t7X9KB2mTGkXFWRxRBs2iKy8yh6jx11xsa0Qr3iDFMU/yHqd+bVdYJXu3QaQ==",
		member: "package/libchdb.so", memberBytes: 559044752,
		memberSHA256: "4330da79405733f7572f27c1442f46c03a08301f00859dce0368645731b1e1dc",
	},
	"arm64": {
		name: "@chdb/lib-linux-arm64-gnu", version: "26.5.2", file: "lib-linux-arm64-gnu-26.5.2.tgz",
		sha512: "BayHMFnyxGp3/na9Wz3jfhXk6SxY+Kxv3u7pVsZ67JViDkAhMdVTGAcGvNbv9HESrC65mk0r4yjhaz5HB9pEGg==",
		member: "package/libchdb.so",
	},
}

// loaders holds the path of glibc's dynamic loader for each architecture. The engine cannot be
// loaded without glibc.
var loaders = map[string]string{"amd64": "/lib64/ld-linux-x86-64.so.2", "arm64": "/lib/ld-linux-aarch64.so.1"}

// ErrPlatform is returned on platforms that do not support the embedded engine.
var ErrPlatform = fmt.Errorf("the embedded ClickHouse engine requires Linux with glibc on amd64 or arm64, but this is %s/%s; set trail.engine to memory or to a ClickHouse server",
	runtime.GOOS, runtime.GOARCH)

// FetchError reports which step of fetching the library failed.
type FetchError struct {
	What string
	Err  error
}

func (e *FetchError) Error() string {
	a := published[runtime.GOARCH]
	return fmt.Sprintf("cannot fetch the embedded ClickHouse engine (%s@%s): %s: %v. The broker works without it, but records no trail; install the package manually (contrail engine add), or configure a ClickHouse server",
		a.name, a.version, e.What, e.Err)
}

func (e *FetchError) Unwrap() error { return e.Err }

// DigestError reports a file whose digest does not match.
type DigestError struct{ File, Want, Got string }

func (e *DigestError) Error() string {
	return fmt.Sprintf("%s has digest %s, not %s", e.File, e.Got, e.Want)
}

// artifact describes a package and the library inside it.
type artifact struct {
	name, version, file, sha512 string
	bytes                       int64
	member, memberSHA256        string
	memberBytes                 int64
}

// DefaultCacheDir returns the directory in which the library is cached: $CONTRAIL_CACHE, or
// "contrail" in the user's cache directory.
func DefaultCacheDir() (string, error) {
	if dir := os.Getenv("CONTRAIL_CACHE"); dir != "" {
		return dir, nil
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	return filepath.Join(dir, "contrail"), nil
}

// Fetch returns the path of the engine's library, downloading it into cacheDir if necessary. A library that Add
// installed takes precedence over the pinned release. An empty cacheDir means DefaultCacheDir. If progress is not nil,
// it is called with the bytes downloaded. When several processes fetch at once, one downloads and the others wait. If
// the package file is already in cacheDir, no registry is needed.
func Fetch(ctx context.Context, cacheDir string, progress func(done, total int64)) (libPath string, err error) {
	if err := supported(); err != nil {
		return "", err
	}
	if cacheDir == "" {
		cacheDir, err = DefaultCacheDir()
		if err != nil {
			return "", &FetchError{"find the cache directory", err}
		}
	}
	if progress == nil {
		progress = func(int64, int64) {}
	}
	ours := published[runtime.GOARCH]
	return fetcher{artifact: ours, dir: cacheDir, progress: progress, download: pickDownloader()}.fetch(ctx)
}

// FetchRelease is like Fetch for another release of the library, given the digest of its package. Tests use it.
func FetchRelease(ctx context.Context, version, sha512 string) (libPath string, err error) {
	dir, err := DefaultCacheDir()
	if err != nil {
		return "", err
	}
	ours := published[runtime.GOARCH]
	other := artifact{name: ours.name, version: version, file: strings.Replace(ours.file, ours.version, version, 1),
		sha512: sha512, member: ours.member}
	return fetcher{artifact: other, dir: dir, progress: func(int64, int64) {}, download: pickDownloader()}.fetch(ctx)
}

// Progress formats the progress of a download. A total of 0 means unknown.
func Progress(done, total int64) string {
	if total <= 0 {
		return fmt.Sprintf("%d MiB", done>>20)
	}
	return fmt.Sprintf("%d of %d MiB", done>>20, total>>20)
}

// Available reports whether the engine can run on this platform.
func Available() bool { return supported() == nil }

func supported() error {
	if runtime.GOOS != "linux" || loaders[runtime.GOARCH] == "" {
		return ErrPlatform
	}
	if _, err := os.Stat(loaders[runtime.GOARCH]); err != nil {
		return ErrPlatform // no glibc, as on systems that use musl
	}
	return nil
}

// fetcher downloads one artifact into one directory.
type fetcher struct {
	artifact
	dir      string
	progress func(done, total int64)
	download downloader
}

// downloader downloads a package to path. The caller verifies its digest.
type downloader func(ctx context.Context, a artifact, path string, progress func(done, total int64)) error

func (f fetcher) fetch(ctx context.Context) (string, error) {
	if size(f.added()) > 0 {
		return f.added(), nil
	}
	lib := f.library()
	if f.cached(lib) {
		return lib, nil
	}
	if err := os.MkdirAll(f.dir, 0o755); err != nil {
		return "", &FetchError{"create the cache directory", err}
	}
	unlock, err := lock(ctx, filepath.Join(f.dir, "fetch.lock"))
	if err != nil {
		return "", &FetchError{"lock the cache directory", err}
	}
	defer unlock()
	if f.cached(lib) {
		return lib, nil
	}
	f.sweep()
	archive := filepath.Join(f.dir, f.file)
	if err := f.archive(ctx, archive); err != nil {
		return "", err
	}
	if err := f.extract(archive, lib); err != nil {
		return "", &FetchError{"extract the library", err}
	}
	_ = os.Remove(archive)
	return lib, nil
}

// library returns the path of the pinned library, and added returns the path of a user-supplied one. Both names
// include the pinned version, so that a later release does not pick up a library chosen for this one.
func (f fetcher) library() string { return filepath.Join(f.dir, "libchdb-"+f.version+".so") }
func (f fetcher) added() string   { return filepath.Join(f.dir, "libchdb-"+f.version+"-added.so") }

// sweep removes temporary files left by processes that were killed while fetching. The caller must
// hold the lock.
func (f fetcher) sweep() {
	for _, pattern := range []string{npmDir, extractFile} {
		left, _ := filepath.Glob(filepath.Join(f.dir, pattern))
		for _, path := range left {
			_ = os.RemoveAll(path)
		}
	}
}

// Patterns of temporary files in the cache directory, for both creating and globbing.
const (
	npmDir      = ".npm-*"
	extractFile = ".extract-*"
)

// cached reports whether the library is in the cache. A file gets its final name only after its digest is verified, so
// checking the size is enough.
func (f fetcher) cached(lib string) bool {
	n := size(lib)
	return n > 0 && (f.memberBytes == 0 || n == f.memberBytes)
}

// archive ensures that the package is at path and has the right digest.
func (f fetcher) archive(ctx context.Context, path string) error {
	if err := f.checkArchive(path); err == nil {
		return nil
	} else if !errors.Is(err, os.ErrNotExist) {
		_ = os.Remove(path)
	}
	part := path + ".part"
	if err := f.download(ctx, f.artifact, part, f.progress); err != nil {
		return &FetchError{"download the package", err}
	}
	if err := f.checkArchive(part); err != nil {
		_ = os.Remove(part) // never resume a corrupt file
		return &FetchError{"verify the package", err}
	}
	return os.Rename(part, path)
}

func (f fetcher) checkArchive(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	sum := sha512.New()
	if _, err := io.Copy(sum, file); err != nil {
		return err
	}
	if got := base64.StdEncoding.EncodeToString(sum.Sum(nil)); got != f.sha512 {
		return &DigestError{filepath.Base(path), f.sha512, got}
	}
	return nil
}

// extract installs the library from the archive, after verifying its digest.
func (f fetcher) extract(archive, lib string) error {
	member, done, err := openMember(archive, f.member)
	if err != nil {
		return err
	}
	defer done()
	return f.install(member, lib, func(_, sum string) error {
		if f.memberSHA256 != "" && sum != f.memberSHA256 {
			return &DigestError{f.member, f.memberSHA256, sum}
		}
		return nil
	})
}

// install writes a library to a temporary file and, if accept approves the file and its SHA-256,
// syncs and renames it.
func (f fetcher) install(library io.Reader, as string, accept func(file, sum string) error) error {
	temp, err := os.CreateTemp(f.dir, extractFile)
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name())
	defer temp.Close()
	sum := sha256.New()
	n, err := io.Copy(io.MultiWriter(temp, sum), io.LimitReader(library, maxLibraryBytes+1))
	if err != nil {
		return err
	}
	if n > maxLibraryBytes {
		return fmt.Errorf("the library is larger than %d MiB", maxLibraryBytes>>20)
	}
	if err := accept(temp.Name(), hex.EncodeToString(sum.Sum(nil))); err != nil {
		return err
	}
	if err := temp.Chmod(0o755); err != nil {
		return err
	}
	if err := temp.Sync(); err != nil {
		return err
	}
	return os.Rename(temp.Name(), as)
}

// Size limits, about three times the size of chDB's package and library.
const (
	maxPackageBytes = 512 << 20
	maxLibraryBytes = 1536 << 20
)

// lockPause is the polling interval for the lock. A blocking flock could not be canceled.
const lockPause = 200 * time.Millisecond

// lock takes an exclusive file lock, which is released at the latest when the process exits.
func lock(ctx context.Context, path string) (unlock func(), err error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	for {
		locked, err := platform.TryLock(file)
		if locked {
			return func() { _ = file.Close() }, nil
		}
		if err != nil && !platform.Is(err, syscall.EINTR) {
			_ = file.Close()
			return nil, err
		}
		select {
		case <-ctx.Done():
			_ = file.Close()
			return nil, context.Cause(ctx)
		case <-time.After(lockPause):
		}
	}
}
