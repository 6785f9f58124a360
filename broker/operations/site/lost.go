package site

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/base/inject"
	"github.com/contrailmq/contrail/broker/replica/shard"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/portable"
	"github.com/contrailmq/contrail/broker/storage/retained"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/vfs"
)

// Loss describes what a promotion has left out, apart from the messages.
type Loss struct {
	Promotion *Promotion      `json:"promotion"`
	Gaps      []string        `json:"gaps"`         // why the list may be incomplete
	Changes   map[string]bool `json:"otherChanges"` // their descriptions

	Bug inject.Switch `json:"-"`

	net   Network
	tails map[string][]*remoteTail // by broker group, the best first
}

// Loss finds the tails of a promotion. Epoch 0 selects the latest forced promotion, or else the latest one.
func (s *Survey) Loss(epoch uint64) (*Loss, error) {
	p := s.History.selected(epoch)
	if p == nil {
		return nil, errors.New("there has been no such promotion; `contrail site status` lists them")
	}
	tails := map[*Node][]Tail{}
	for _, n := range s.responding() {
		var err error
		if tails[n], err = s.net.Tails(n.Addr); err != nil {
			return nil, fmt.Errorf("%s: %w", n.Addr, err)
		}
	}
	return s.loss(p, tails)
}

// loss ranks the tails that belong to p, one of s.History, and notes the broker groups with too few of them.
func (s *Survey) loss(p *Promotion, tails map[*Node][]Tail) (*Loss, error) {
	l := &Loss{Promotion: p, Gaps: []string{}, Changes: map[string]bool{}, net: s.net, tails: map[string][]*remoteTail{}}
	old := s.Standby
	if strings.EqualFold(p.Site, old) {
		old = s.Primary
	}
	witnesses := map[string]Nodes{}
	for _, n := range s.responding() {
		for _, t := range tails[n] {
			// The tails of an attempt that never took effect belong to the next promotion.
			if i := slices.IndexFunc(s.History, func(o Promotion) bool { return o.Epoch >= t.Epoch }); i < 0 || &s.History[i] != p {
				continue
			}
			l.tails[t.Group] = append(l.tails[t.Group], &remoteTail{t, n.Addr})
			if n.Site == old {
				witnesses[t.Group] = append(witnesses[t.Group], n)
			}
		}
	}
	if len(witnesses) == 0 && s.failures(old) == "" {
		return nil, fmt.Errorf("the lost messages are unknown, because the nodes of site %s no longer have the files that they saved in site.lost", old)
	}
	if len(witnesses) == 0 {
		return nil, fmt.Errorf("the lost messages are unknown until site %s is back with its disks%s", old, s.failures(old))
	}
	for _, group := range slices.Sorted(maps.Keys(p.Ends)) {
		if !witnesses[group].majority() {
			l.Gaps = append(l.Gaps, fmt.Sprintf("%s: half or more of the nodes of site %s are down or lack their old log", group, old))
		}
	}
	for _, tails := range l.tails {
		slices.SortStableFunc(tails, func(a, b *remoteTail) int { return b.compare(&a.Tail) })
	}
	return l, nil
}

// remoteTail is a tail on some node.
type remoteTail struct {
	Tail
	addr string
}

// A Fetcher returns the chunk of a file that a request names.
type Fetcher func(LostRequest) ([]byte, error)

// remoteFile reads one of a tail's files from its node, a chunk at a time. It supports only the reading methods of vfs.File.
type remoteFile struct {
	vfs.File
	fetch   Fetcher
	request LostRequest // its Offset is that of chunk
	size    int64
	chunk   []byte
}

// ReadAt implements io.ReaderAt.
func (f *remoteFile) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		if at := off + int64(n) - f.request.Offset; at >= 0 && at < int64(len(f.chunk)) {
			n += copy(p[n:], f.chunk[at:])
			continue
		}
		f.request.Offset, f.chunk = off+int64(n), nil
		if f.chunk, err = f.fetch(f.request); err != nil {
			return n, err
		}
		if len(f.chunk) == 0 {
			return n, io.EOF
		}
	}
	return n, nil
}

func (f *remoteFile) Size() (int64, error) { return f.size, nil }
func (f *remoteFile) Close() error         { return nil }

// oneFile is a file system in which every name opens the same file.
type oneFile struct {
	vfs.FS
	file vfs.File
}

func (o oneFile) OpenRead(string) (vfs.File, error) { return o.file, nil }

// remnant returns the tail's contents. It passes each damaged file of kept messages to damaged.
func (t *remoteTail) remnant(fetch Fetcher, fork shard.End, damaged func(error)) *Remnant {
	name := t.Tail
	name.Kept = nil // requests need not repeat the list
	r := &Remnant{Group: t.Group, Fork: fork, Trimmed: t.First > fork.Index+1}
	r.Entries = func(visit func(seglog.Record) error) error {
		if t.First > t.Last {
			return nil
		}
		_, err := portable.Read(io.NewSectionReader(&remoteFile{fetch: fetch, request: LostRequest{Tail: &name}}, 0, math.MaxInt64), visit)
		return err
	}
	r.Kept = func(visit func(message.View) error) error {
		for _, kept := range t.Kept {
			file := &remoteFile{fetch: fetch, request: LostRequest{Tail: &name, Kept: kept.Name}, size: kept.Bytes}
			if err := eachKept(oneFile{file: file}, kept.Name, visit); errors.Is(err, retained.ErrDamaged) {
				damaged(fmt.Errorf("%s on %s: %w", kept.Name, t.addr, err))
			} else if err != nil {
				return err
			}
		}
		return nil
	}
	return r
}

func eachKept(disk vfs.FS, name string, visit func(message.View) error) error {
	f, err := retained.Open(disk, name)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Each(func(_ int64, b []byte) error {
		v, err := message.Parse(b)
		if err != nil {
			return err
		}
		return visit(v)
	})
}

// Each calls f for each lost message, in the order of each broker group's log, and completes l.Gaps and l.Changes.
func (l *Loss) Each(ctx context.Context, f func(*LostMessage) error) error {
	for _, group := range slices.Sorted(maps.Keys(l.tails)) {
		if err := l.eachOf(ctx, group, f); err != nil {
			return fmt.Errorf("%s: %w", group, err)
		}
	}
	return nil
}

// eachOf lists the messages of a broker group's best readable tail.
func (l *Loss) eachOf(ctx context.Context, group string, f func(*LostMessage) error) (err error) {
	fork := l.Promotion.Ends[group]
	gap := func(format string, args ...any) {
		if text := group + ": " + fmt.Sprintf(format, args...); !slices.Contains(l.Gaps, text) {
			l.Gaps = append(l.Gaps, text)
		}
	}
	for _, t := range l.tails[group] {
		read, release := l.net.OpenTails(t.addr)
		defer release()
		fetch := func(q LostRequest) (chunk []byte, err error) {
			if err = context.Cause(ctx); err == nil {
				chunk, err = read(q)
			}
			return chunk, err
		}
		r := t.remnant(fetch, fork, func(err error) { gap("some long-kept messages or dead letters cannot be read (%v)", err) })
		r.bug = l.Bug
		if failed := r.Scan(); failed != nil {
			err = fmt.Errorf("%s: %w", t.addr, failed)
			continue
		}
		if t.compare(&l.tails[group][0].Tail) != 0 {
			gap("the longest log cannot be read (%v)", err)
		}
		if t.Last < fork.Index {
			gap("no responding node has the end of the old log")
		}
		if r.Trimmed {
			gap("retention had already deleted the oldest lost messages, except for long-kept and scheduled ones and dead letters")
		}
		maps.Copy(l.Changes, r.Changes)
		return r.Each(f)
	}
	return err
}
