package engine

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"debug/elf"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
)

// AddOptions controls whether Add accepts a library other than the pinned release.
type AddOptions struct {
	Digest  string // expected sha256:HEX of the file or its library, or npm's sha512-BASE64; optional
	Unknown bool   // accept an unrecognized library without a digest
}

// UnknownError reports a library that is not the pinned release and for which no digest was given.
type UnknownError struct{ File, SHA256 string }

func (e *UnknownError) Error() string {
	a := published[runtime.GOARCH]
	return fmt.Sprintf("%s is not the expected library (%s@%s): its digest is sha256:%s. If that matches the publisher's digest, pass it with --digest; to skip the check, use --unknown",
		e.File, a.name, a.version, e.SHA256)
}

// Add installs the engine's library from a file into the cache directory, where Fetch finds it. An
// empty cacheDir means DefaultCacheDir. The file may be chDB's npm package, another archive
// (.tar.gz, .zip or .whl) that contains libchdb.so, or the library itself. The known result reports
// whether it is the pinned release. Names in an archive are used only to select the member, never
// as output paths.
func Add(ctx context.Context, cacheDir, file string, o AddOptions) (library string, known bool, err error) {
	if err := supported(); err != nil {
		return "", false, err
	}
	if cacheDir == "" {
		cacheDir, err = DefaultCacheDir()
		if err != nil {
			return "", false, err
		}
	}
	return fetcher{artifact: published[runtime.GOARCH], dir: cacheDir}.add(ctx, file, o)
}

func (f fetcher) add(ctx context.Context, file string, o AddOptions) (library string, known bool, err error) {
	from, err := os.Open(file)
	if err != nil {
		return "", false, err
	}
	defer from.Close()
	sums, err := digests(from)
	if err != nil {
		return "", false, fmt.Errorf("%s: %w", file, err)
	}
	member, err := libraryIn(from)
	if err != nil {
		return "", false, fmt.Errorf("%s: %w", file, err)
	}
	if err := os.MkdirAll(f.dir, 0o755); err != nil {
		return "", false, err
	}
	unlock, err := lock(ctx, filepath.Join(f.dir, "fetch.lock"))
	if err != nil {
		return "", false, err
	}
	defer unlock()
	err = f.install(member, f.added(), func(temp, sum string) error {
		if err := usable(temp); err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		sums = append(sums, "sha256:"+sum)
		known = sum == f.memberSHA256 || slices.Contains(sums, "sha512-"+f.sha512)
		switch {
		case o.Digest != "" && !slices.Contains(sums, o.Digest):
			return &DigestError{file, o.Digest, strings.Join(sums, " or ")}
		case o.Digest == "" && !known && !o.Unknown:
			return &UnknownError{file, sum}
		}
		return nil
	})
	if err != nil || !known {
		return f.added(), false, err
	}
	return f.library(), true, os.Rename(f.added(), f.library())
}

// digests returns a file's digests in the forms sha256:HEX and sha512-BASE64.
func digests(from *os.File) ([]string, error) {
	info, err := from.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxLibraryBytes {
		return nil, fmt.Errorf("not a regular file of at most %d MiB", maxLibraryBytes>>20)
	}
	short, long := sha256.New(), sha512.New()
	_, err = io.Copy(io.MultiWriter(short, long), from)
	return []string{"sha256:" + hex.EncodeToString(short.Sum(nil)),
		"sha512-" + base64.StdEncoding.EncodeToString(long.Sum(nil))}, err
}

// libraryFile is the library's name in all of chDB's archives.
const libraryFile = "libchdb.so"

// maxArchiveBytes limits how much is decompressed while searching for the library.
const maxArchiveBytes = 2 * maxLibraryBytes

// libraryIn detects the file's type from its magic number and returns a reader of the library in it.
func libraryIn(from *os.File) (io.Reader, error) {
	begin := make([]byte, 4)
	n, _ := from.ReadAt(begin, 0)
	_, err := from.Seek(0, io.SeekStart)
	if err != nil {
		return nil, err
	}
	switch begin := string(begin[:n]); {
	case begin == "\x7fELF":
		return from, nil
	case strings.HasPrefix(begin, "\x1f\x8b"):
		return libraryInTar(from)
	case begin == "PK\x03\x04":
		return libraryInZip(from)
	}
	return nil, errors.New("neither a library nor a .tgz, .tar.gz, .zip or .whl")
}

func libraryInTar(from io.Reader) (io.Reader, error) {
	unzipped, err := gzip.NewReader(from)
	if err != nil {
		return nil, err
	}
	files := tar.NewReader(io.LimitReader(unzipped, maxArchiveBytes))
	var names []string
	for {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return nil, noLibrary(names)
		}
		if err != nil {
			return nil, err
		}
		if h.Typeflag == tar.TypeReg && path.Base(h.Name) == libraryFile {
			return files, nil
		}
		names = append(names, h.Name)
	}
}

func libraryInZip(from *os.File) (io.Reader, error) {
	info, err := from.Stat()
	if err != nil {
		return nil, err
	}
	files, err := zip.NewReader(from, info.Size())
	if err != nil {
		return nil, err
	}
	var names []string
	for _, f := range files.File {
		if f.Mode().IsRegular() && path.Base(f.Name) == libraryFile {
			return f.Open()
		}
		names = append(names, f.Name)
	}
	return nil, noLibrary(names)
}

// noLibrary returns the error for an archive without the library. It recognizes the Python package,
// whose module does not export the C functions.
func noLibrary(names []string) error {
	a := published[runtime.GOARCH]
	for _, name := range names {
		if strings.HasPrefix(path.Base(name), "_chdb.") {
			return fmt.Errorf("this is chDB for Python, which other programs cannot use; download %s@%s from npm instead", a.name,
				a.version)
		}
	}
	return fmt.Errorf("the archive contains no %s; download %s@%s from npm instead", libraryFile, a.name, a.version)
}

// newestFunction is the required function that was added to chDB most recently.
const newestFunction = "chdb_query_with_params_n"

var machines = map[string]elf.Machine{"amd64": elf.EM_X86_64, "arm64": elf.EM_AARCH64}

// usable returns an error unless the file is a recent enough chDB library for this architecture.
func usable(file string) error {
	lib, err := elf.Open(file)
	if err != nil {
		return fmt.Errorf("not a library for Linux: %w", err)
	}
	defer lib.Close()
	if want := machines[runtime.GOARCH]; lib.Machine != want {
		return fmt.Errorf("the library is built for %v, but this machine is %v", lib.Machine, want)
	}
	symbols, err := lib.DynamicSymbols()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(symbols, func(s elf.Symbol) bool {
		return s.Name == newestFunction && s.Section != elf.SHN_UNDEF
	}) {
		return fmt.Errorf("function %s is missing: the file is not chDB's library, or is too old", newestFunction)
	}
	return nil
}
