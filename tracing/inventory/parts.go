package inventory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A Part is an immutable directory with rows of one table.
type Part struct {
	Table string `json:"table"`
	Name  string `json:"name"`
	// FromMicros and ToMicros bound the times of the rows. They are 0 if the table is not partitioned by time.
	FromMicros    int64  `json:"from"`
	ToMicros      int64  `json:"to"`
	WrittenMicros int64  `json:"written"`
	Bytes         int64  `json:"bytes"`
	Empty         bool   `json:"empty,omitempty"` // it only replaces parts whose rows were deleted
	Sum           uint32 `json:"sum"`             // of the names and sizes of all files, and the contents of the small ones; 0 if unknown
}

// maxSummedBytes is the size of the largest file whose contents are in Part.Sum. Larger files are compressed, so
// ClickHouse notices damage when it reads them, and reading them all would delay each start.
const maxSummedBytes = 256 << 10

// partName matches PARTITION_MINBLOCK_MAXBLOCK_LEVEL and an optional _MUTATION. The name of a part that ClickHouse could
// not load has a prefix, and may have a suffix that makes it unique.
var partName = regexp.MustCompile(`^(?:broken[a-z-]*_)?((\d{8}|all)_(\d+)_(\d+)_(\d+)(?:_(\d+))?)(?:_try\d+)?$`)

// blocks is a parsed part name. It identifies the range of inserts that the part holds.
type blocks struct {
	name, partition           string
	min, max, level, mutation int64
}

func parseName(name string) (b blocks, ok bool) {
	m := partName.FindStringSubmatch(name)
	if m == nil {
		return b, false
	}
	b.name, b.partition = m[1], m[2]
	for i, n := range []*int64{&b.min, &b.max, &b.level, &b.mutation} {
		*n, _ = strconv.ParseInt(m[3+i], 10, 64)
	}
	return b, true
}

// includes reports whether b holds all inserts of other.
func (b blocks) includes(other blocks) bool {
	return b.partition == other.partition && b.min <= other.min && b.max >= other.max
}

// replaces reports whether b was made from other, by merges or mutations.
func (b blocks) replaces(other blocks) bool {
	return b.name != other.name && b.includes(other) && b.level >= other.level && b.mutation >= other.mutation
}

func replaced(b blocks, all []blocks) bool {
	return slices.ContainsFunc(all, func(other blocks) bool { return other.replaces(b) })
}

// tableFiles is the contents of a table's directory.
type tableFiles struct {
	parts     []blocks // including those that were replaced and are not deleted yet
	mutations []int64
}

func listTable(dir string) (t tableFiles, err error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		var n int64
		if b, ok := parseName(e.Name()); ok {
			t.parts = append(t.parts, b)
		} else if _, err := fmt.Sscanf(e.Name(), "mutation_%d.txt", &n); err == nil {
			t.mutations = append(t.mutations, n)
		}
	}
	return t, ignoreMissing(err)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// describe builds a Part from the name and modification time of its directory. It reads no files, which may be damaged.
func describe(table, dir string, b blocks) Part {
	p := Part{Table: table, Name: b.name, WrittenMicros: time.Now().UnixMicro()}
	if info, err := os.Stat(dir); err == nil {
		p.WrittenMicros = info.ModTime().UnixMicro()
	}
	if day, err := time.Parse("20060102", b.partition); err == nil {
		end := day.AddDate(0, 0, 1)
		if day.Day() == 1 { // the partition may be a month
			end = day.AddDate(0, 1, 0)
		}
		p.FromMicros = day.UnixMicro()
		p.ToMicros = max(p.FromMicros, min(end.UnixMicro(), p.WrittenMicros+time.Second.Microseconds()))
	}
	return p
}

// readPart reads the description and checksum of a part.
func readPart(table, dir string, b blocks) (Part, error) {
	p, sum := describe(table, dir, b), crc32.New(castagnoli)
	if err := p.addFiles(dir, sum, true); err != nil {
		return p, err
	}
	p.Sum = sum.Sum32()
	return p, nil
}

// addFiles adds the files in dir to p's size and to the checksum. dir holds the part or, if top is false, one of its
// projections.
func (p *Part) addFiles(dir string, sum io.Writer, top bool) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		info, err := e.Info()
		if err != nil {
			return err
		}
		if e.IsDir() {
			fmt.Fprintln(sum, e.Name())
			if err := p.addFiles(name, sum, false); err != nil {
				return err
			}
			continue
		}
		p.Bytes += info.Size()
		fmt.Fprintln(sum, e.Name(), info.Size())
		if info.Size() > maxSummedBytes {
			f, err := os.Open(name) // not checksummed, but it must be readable
			if err != nil {
				return err
			}
			_ = f.Close()
			continue
		}
		data, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		_, _ = sum.Write(data)
		switch bounds := strings.HasPrefix(e.Name(), "minmax_"); {
		case !top:
		case e.Name() == "count.txt":
			p.Empty = string(data) == "0"
		case bounds && len(data) == 16: // DateTime64(6)
			p.FromMicros, p.ToMicros = int64(binary.LittleEndian.Uint64(data)), int64(binary.LittleEndian.Uint64(data[8:]))
		case bounds && len(data) == 8: // DateTime
			p.FromMicros = int64(binary.LittleEndian.Uint32(data)) * 1e6
			p.ToMicros = int64(binary.LittleEndian.Uint32(data[4:])) * 1e6
		}
	}
	return nil
}

// deniesItsRows reports whether a part that has rows claims to be empty. The engine would delete it before it can be checked.
func deniesItsRows(dir string) bool {
	count, _ := os.ReadFile(filepath.Join(dir, "count.txt"))
	data, err := os.Stat(filepath.Join(dir, "data.bin"))
	return strings.HasPrefix(string(count), "0") && err == nil && data.Size() > 0
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// tokenLine matches a line of a deduplication log: an operation, a part and the hash of a token.
var tokenLine = regexp.MustCompile(`^[12]\t(\w+)\t\w+\n$`)

// cleanTokens removes two kinds of line from a table's deduplication logs: malformed ones, at which ClickHouse would
// stop reading, and those of lost parts, because ClickHouse would ignore an attempt to write their rows again.
func cleanTokens(dir string, lost []blocks) error {
	logs, err := os.ReadDir(filepath.Join(dir, "deduplication_logs"))
	for _, log := range logs {
		name := filepath.Join(dir, "deduplication_logs", log.Name())
		data, err := os.ReadFile(name)
		if err != nil && !damaged(err) {
			return err
		}
		var kept []byte
		for line := range strings.Lines(string(data)) {
			if m := tokenLine.FindStringSubmatch(line); m != nil {
				b, ok := parseName(m[1])
				if ok && !slices.ContainsFunc(lost, func(l blocks) bool { return l.includes(b) }) {
					kept = append(kept, line...)
				}
			}
		}
		if err != nil || len(kept) < len(data) {
			if err := writeFile(name, kept); err != nil {
				return err
			}
		}
	}
	return ignoreMissing(err)
}
