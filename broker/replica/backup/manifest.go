package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/storage/objects"
	"github.com/contrailmq/contrail/broker/storage/portable"
)

const (
	version          = 1
	backupsDir       = "backups"
	damagedDir       = "damaged"
	unreferencedDir  = "unnamed"
	manifestExt      = ".json"
	maxManifestBytes = 1 << 30
	nameLayout       = "2006-01-02T150405.000Z"
)

// Manifest describes one backup.
type Manifest struct {
	Version int     `json:"version"`
	Cluster string  `json:"cluster"`
	Program string  `json:"program"` // version of Contrail that made the backup
	Started int64   `json:"began"`   // Unix milliseconds, on the machine that ran the backup
	Ended   int64   `json:"ended"`
	Groups  []Group `json:"groups"`
	Trail   []Trail `json:"trail,omitempty"` // complete up to the groups' last entries; empty if not backed up

	Name string `json:"-"` // file name without directory and extension
}

// Group is a broker group in a backup.
type Group struct {
	Name       string     `json:"name"`
	Born       int64      `json:"born"`   // creation time in Unix microseconds; distinguishes groups with the same name
	Moment     int64      `json:"moment"` // when the leader was queried, in Unix microseconds on its clock
	Applied    uint64     `json:"applied"`
	Checkpoint Checkpoint `json:"checkpoint"`
	Segments   []Segment  `json:"segments"`
	Letters    []Letters  `json:"letters,omitempty"`
	Missing    string     `json:"missing,omitempty"` // the messages that the group had lost before the backup
}

// Incomplete returns an error if a broker group had lost messages before the backup.
func (m *Manifest) Incomplete() (err error) {
	for i := range m.Groups {
		if g := &m.Groups[i]; g.Missing != "" {
			err = errors.Join(err, fmt.Errorf("broker group %s: %s", g.Name, g.Missing))
		}
	}
	return err
}

// Object is a reference to an object in the store.
type Object struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Checkpoint is a stored checkpoint: the state as of entry Applied.
type Checkpoint struct {
	Object
	Applied uint64 `json:"applied"`
	Micros  int64  `json:"micros"` // time of entry Applied, in Unix microseconds
}

// Segment is a stored portable segment.
type Segment struct {
	Object
	portable.Segment
	Until int64 `json:"until"` // latest entry timestamp, in Unix microseconds; 0 if none
}

// Letters is a stored file of dead letters that outlived their segment.
type Letters struct {
	Object
	Of shard.LetterFileInfo `json:"of"`
}

// objects returns all objects that the backup references.
func (m *Manifest) objects() (all []Object) {
	for i := range m.Groups {
		all = append(all, m.Groups[i].objects()...)
	}
	for i := range m.Trail {
		all = append(all, m.Trail[i].Object)
	}
	return all
}

func (g *Group) objects() []Object {
	all := []Object{g.Checkpoint.Object}
	for i := range g.Segments {
		all = append(all, g.Segments[i].Object)
	}
	for i := range g.Letters {
		all = append(all, g.Letters[i].Object)
	}
	return all
}

// Bytes returns the total size of the backup's objects.
func (m *Manifest) Bytes() (sum int64) {
	for _, o := range m.objects() {
		sum += o.Bytes
	}
	return sum
}

// Moment returns the time up to which the backup is complete for all groups, in Unix microseconds.
func (m *Manifest) Moment() int64 { return m.earliest(nil).Moment }

// earliest returns the record that ends first, ignoring the broker groups in without. It is the zero Group if there is none.
func (m *Manifest) earliest(without []string) (first Group) {
	found := false
	for i := range m.Groups {
		if g := &m.Groups[i]; !slices.Contains(without, g.Name) && (!found || g.Moment < first.Moment) {
			first, found = *g, true
		}
	}
	return first
}

func (m *Manifest) group(name string, born int64) *Group {
	for i := range m.Groups {
		if g := &m.Groups[i]; g.Name == name && g.Born == born {
			return g
		}
	}
	return nil
}

// Dropped returns the broker groups of m that the next backup does not have, usually because they were removed.
func (m *Manifest) Dropped(next *Manifest) []Group {
	return slices.DeleteFunc(slices.Clone(m.Groups), func(g Group) bool { return next.group(g.Name, g.Born) != nil })
}

// groupDir returns the directory of a group's objects.
func groupDir(name string, born int64) string { return fmt.Sprintf("groups/%s-%x", name, born) }

// Names lists the backups, oldest first.
func Names(ctx context.Context, s objects.Store) (out []string, err error) {
	list, err := s.List(ctx, backupsDir)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s, err)
	}
	for _, o := range list {
		if name, ok := strings.CutSuffix(o.Name, manifestExt); ok {
			out = append(out, name)
		}
	}
	return out, nil
}

// Load reads a backup's manifest.
func Load(ctx context.Context, s objects.Store, name string) (*Manifest, error) {
	full := path.Join(backupsDir, name+manifestExt)
	b, err := objects.Read(ctx, s, full, maxManifestBytes)
	m := &Manifest{Name: name}
	if err == nil {
		b, err = verifyChecksum(b)
	}
	if err == nil {
		err = json.Unmarshal(b, m)
	}
	if err == nil && m.Version > version {
		err = fmt.Errorf("unsupported manifest version %d; the newest supported version is %d", m.Version, version)
	}
	if err != nil {
		return nil, fmt.Errorf("backup %s in %s: %w", name, s, err)
	}
	return m, nil
}

// A manifest ends with the line "sha256 " and the checksum of all lines before it.
const sumMark = "\nsha256 "

// ErrDamaged is returned when an object differs from what was stored.
var ErrDamaged = errors.New("damaged")

func appendChecksum(b []byte) []byte {
	sum := sha256.Sum256(b)
	return fmt.Appendf(b, "%s%x\n", sumMark, sum)
}

func verifyChecksum(b []byte) ([]byte, error) {
	at := bytes.LastIndex(b, []byte(sumMark))
	if at < 0 || !bytes.Equal(appendChecksum(b[:at:at]), b) {
		return nil, fmt.Errorf("%w: checksum mismatch", ErrDamaged)
	}
	return b[:at], nil
}

// save stores the manifest under the first unused name at or after now.
func (m *Manifest) save(ctx context.Context, s objects.Store, now time.Time) error {
	b, err := json.Marshal(m)
	if err != nil {
		return err
	}
	b = appendChecksum(b)
	for {
		m.Name = now.UTC().Format(nameLayout)
		err := s.Put(ctx, path.Join(backupsDir, m.Name+manifestExt), bytes.NewReader(b), int64(len(b)))
		if !errors.Is(err, objects.ErrExists) {
			return err
		}
		now = now.Add(time.Millisecond) // another backup has the same timestamp
	}
}

// hashingReader counts and hashes the bytes read through it.
type hashingReader struct {
	io.Reader
	hash  hash.Hash
	bytes int64
}

func newHashingReader(r io.Reader) *hashingReader {
	return &hashingReader{Reader: r, hash: sha256.New()}
}

// Read implements io.Reader.
func (s *hashingReader) Read(p []byte) (int, error) {
	n, err := s.Reader.Read(p)
	s.hash.Write(p[:n])
	s.bytes += int64(n)
	return n, err
}

func (s *hashingReader) object(name string) Object {
	return Object{name, s.bytes, hex.EncodeToString(s.hash.Sum(nil))}
}

// read passes an object's contents to f, and then verifies its size and digest.
func read(ctx context.Context, s objects.Store, o Object, f func(io.Reader) error) error {
	r, err := s.Get(ctx, o.Name, 0, -1)
	if err != nil {
		return fmt.Errorf("%s: %w", o.Name, err)
	}
	defer r.Close()
	got := newHashingReader(r)
	err = f(got)
	if errors.Is(err, portable.ErrDamaged) {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, got)
	}
	if err == nil && got.object(o.Name) != o {
		err = fmt.Errorf("%w: checksum mismatch (read %d bytes, stored %d)", ErrDamaged, got.bytes, o.Bytes)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", o.Name, err)
	}
	return nil
}

func discard(r io.Reader) error {
	_, err := io.Copy(io.Discard, r)
	return err
}
