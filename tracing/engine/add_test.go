package engine

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/sha512"
	"debug/elf"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// sharedLibrary returns an ELF file that exports one function and has no code.
func sharedLibrary(t *testing.T, machine elf.Machine, function string) []byte {
	t.Helper()
	names := "\x00.dynsym\x00.dynstr\x00" + function + "\x00"
	const header, symbols = 64, 2 * elf.Sym64Size
	var b bytes.Buffer
	for _, part := range []any{
		elf.Header64{Ident: [elf.EI_NIDENT]byte{0x7f, 'E', 'L', 'F', byte(elf.ELFCLASS64), byte(elf.ELFDATA2LSB), 1},
			Type: uint16(elf.ET_DYN), Machine: uint16(machine), Version: 1, Ehsize: header, Shentsize: 64, Shnum: 3,
			Shstrndx: 2, Shoff: header + symbols + uint64(len(names))},
		elf.Sym64{}, elf.Sym64{Name: uint32(strings.Index(names, function)), Info: 0x12, Shndx: 1, Value: 64},
		[]byte(names),
		elf.Section64{},
		elf.Section64{Name: 1, Type: uint32(elf.SHT_DYNSYM), Off: header, Size: symbols, Link: 2,
			Entsize: elf.Sym64Size},
		elf.Section64{Name: 9, Type: uint32(elf.SHT_STRTAB), Off: header + symbols, Size: uint64(len(names))},
	} {
		if err := binary.Write(&b, binary.LittleEndian, part); err != nil {
			t.Fatal(err)
		}
	}
	return b.Bytes()
}

func tarball(t *testing.T, files map[string][]byte) []byte {
	t.Helper()
	var b bytes.Buffer
	zipped := gzip.NewWriter(&b)
	archive := tar.NewWriter(zipped)
	for name, data := range files {
		if err := archive.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(data))}); err != nil {
			t.Fatal(err)
		}
		if _, err := archive.Write(data); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(archive.Close(), zipped.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func zipFile(t *testing.T, files map[string][]byte) []byte {
	t.Helper()
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for name, data := range files {
		w, err := archive.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write(data); err != nil {
			t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func sha256Of(b []byte) string {
	sum := sha256.Sum256(b)
	return "sha256:" + hex.EncodeToString(sum[:])
}

func sha512Of(b []byte) string {
	sum := sha512.Sum512(b)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// Add installs the same library from every supported file type, and Fetch then finds it without a download.
func TestAdd(t *testing.T) {
	lib := sharedLibrary(t, machines[runtime.GOARCH], newestFunction)
	other := map[string][]byte{"package/index.js": []byte("x"), "../../../tmp/libchdb.so": lib}
	npmPackage := tarball(t, map[string][]byte{"package/libchdb.so": lib})
	ours := artifact{version: "1.2.3", sha512: sha512Of(npmPackage)}
	oursWithSum := artifact{version: "1.2.3", memberSHA256: strings.TrimPrefix(sha256Of(lib), "sha256:"),
		memberBytes: int64(len(lib))}
	for name, c := range map[string]struct {
		artifact artifact
		file     []byte
		options  AddOptions
		known    bool
	}{
		"the npm package":                     {ours, npmPackage, AddOptions{}, true},
		"the npm package, with npm's digest":  {ours, npmPackage, AddOptions{Digest: "sha512-" + ours.sha512}, true},
		"the library":                         {oursWithSum, lib, AddOptions{}, true},
		"the library in another archive":      {oursWithSum, zipFile(t, other), AddOptions{}, true},
		"another, by its digest":              {ours, lib, AddOptions{Digest: sha256Of(lib)}, false},
		"another archive, by its digest":      {ours, tarball(t, other), AddOptions{Digest: sha256Of(lib)}, false},
		"a wheel with the library, by digest": {ours, zipFile(t, other), AddOptions{Digest: sha256Of(lib)}, false},
		"another, unknown":                    {ours, lib, AddOptions{Unknown: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "any name")
			if err := os.WriteFile(file, c.file, 0o600); err != nil {
				t.Fatal(err)
			}
			f := fetcher{c.artifact, filepath.Join(t.TempDir(), "cache"), quiet,
				func(context.Context, artifact, string, func(int64, int64)) error { return errors.New("no network") }}
			added, known, err := f.add(context.Background(), file, c.options)
			if err != nil || known != c.known {
				t.Fatalf("known: %v, %v", known, err)
			}
			f.test(t, lib)
			if found, err := f.fetch(context.Background()); found != added || err != nil {
				t.Errorf("it was said to be %s, and is %s (%v)", added, found, err)
			}
		})
	}
}

// An invalid file is rejected with a specific error and installs nothing.
func TestAddRejects(t *testing.T) {
	lib := sharedLibrary(t, machines[runtime.GOARCH], newestFunction)
	elsewhere := sharedLibrary(t, elf.EM_S390, newestFunction)
	old := sharedLibrary(t, machines[runtime.GOARCH], "chdb_query_n")
	unknown := AddOptions{Unknown: true}
	for name, c := range map[string]struct {
		file    []byte
		options AddOptions
		says    string
	}{
		"one that nobody knows": {lib, AddOptions{}, "its digest is " + sha256Of(lib)},
		"another than was said": {lib, AddOptions{Digest: sha256Of(old)}, "not " + sha256Of(old)},
		"another, also unknown": {lib, AddOptions{Digest: sha256Of(old), Unknown: true}, "not " + sha256Of(old)},
		"for another machine":   {elsewhere, unknown, "built for EM_S390"},
		"too old":               {old, unknown, "or is too old"},
		"a text":                {[]byte("<html>not found</html>"), unknown, "neither a library nor"},
		"nothing":               {nil, unknown, "neither a library nor"},
		"an archive cut off":    {tarball(t, map[string][]byte{"libchdb.so": lib})[:100], unknown, "unexpected EOF"},
		"an archive of others":  {tarball(t, map[string][]byte{"a.so": lib}), unknown, "the archive contains no libchdb.so;"},
		"the Python module":     {zipFile(t, map[string][]byte{"chdb/_chdb.abi3.so": lib}), unknown, "from npm"},
		"a folder of that name": {tarball(t, map[string][]byte{"libchdb.so/x": lib}), unknown,
			"the archive contains no libchdb.so"},
		"a library cut off": {lib[:70], unknown, "not a library for Linux"},
	} {
		t.Run(name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "libchdb.so")
			if err := os.WriteFile(file, c.file, 0o600); err != nil {
				t.Fatal(err)
			}
			f := fetcher{artifact: artifact{version: "1.2.3", sha512: "x", memberSHA256: "y"}, dir: t.TempDir()}
			_, _, err := f.add(context.Background(), file, c.options)
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%v", err)
			}
			if left, _ := filepath.Glob(filepath.Join(f.dir, "*.so")); len(left) > 0 {
				t.Errorf("left behind: %q", left)
			}
		})
	}
	_, _, err := fetcher{dir: t.TempDir()}.add(context.Background(), t.TempDir(), unknown)
	if err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a folder: %v", err)
	}
}

// For the ARM package, only the digest is known, not the sizes.
func TestFetchOfAPackageWithoutSizes(t *testing.T) {
	a, archive, lib := smallPackage(t)
	a.bytes, a.memberBytes, a.memberSHA256 = 0, 0, ""
	url, requests := registryOf(t, archive, nil)
	f := fetcher{a, t.TempDir(), quiet, direct(url)}
	f.test(t, lib)
	f.test(t, lib)
	if n := requests.Load(); n != 1 {
		t.Errorf("%d downloads", n)
	}
	for name, part := range map[string][]byte{"begun": archive[:300_000], "whole": archive} {
		f.dir = t.TempDir()
		if err := os.WriteFile(filepath.Join(f.dir, a.file+".part"), part, 0o600); err != nil {
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) { f.test(t, lib) })
	}
	a.sha512 = "x"
	f = fetcher{a, t.TempDir(), quiet, direct(url)}
	var digest *DigestError
	if _, err := f.fetch(context.Background()); !errors.As(err, &digest) {
		t.Errorf("a wrong package: %v", err)
	}
}

// The pinned library passes the checks in Add.
func TestThePublishedLibraryIsUsable(t *testing.T) {
	library, err := Fetch(t.Context(), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := usable(library); err != nil {
		t.Error(err)
	}
}
