package offline

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/state/entry"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/storage/seglog"
	"github.com/contrailmq/contrail/broker/storage/tiered"
	"github.com/contrailmq/contrail/broker/storage/vfs"
	"github.com/contrailmq/contrail/cmd/contrail/internal/cli"
)

// LogCommand returns the "contrail log" command.
func LogCommand() *cobra.Command {
	c := &cobra.Command{Use: "log", Short: "Inspect a broker's log files offline"}
	var from uint64
	var limit int
	dump := &cobra.Command{
		Use: "dump DIR", Short: "Print log entries as JSON lines, with their commands and message positions", Args: cli.ArgsFromUse,
		Example: "  contrail log dump data/broker-a/log --limit 10",
		RunE:    func(cmd *cobra.Command, args []string) error { return dumpLog(cmd.OutOrStdout(), args[0], from, limit) },
	}
	dump.Flags().Uint64Var(&from, "from", 0, "index of the first entry to print (default: the oldest on disk)")
	dump.Flags().IntVar(&limit, "limit", math.MaxInt, "maximum number of entries to print")
	verify := &cobra.Command{
		Use: "verify DIR", Short: "Verify the log's checksums, hash chain and message positions", Args: cli.ArgsFromUse,
		Example: "  contrail log verify data/broker-a/log",
		RunE:    func(cmd *cobra.Command, args []string) error { return verifyLog(cmd.OutOrStdout(), args[0]) },
	}
	salvage := &cobra.Command{
		Use: "salvage DIR", Short: "Save the intact messages from a stopped single node's damaged .kept and .dlq files", Args: cli.ArgsFromUse,
		Example: "  contrail log salvage data/broker-a/log",
		RunE:    func(cmd *cobra.Command, args []string) error { return salvageRetained(cmd.OutOrStdout(), args[0]) },
	}
	c.AddCommand(dump, verify, salvage)
	return c
}

// openLog opens the log in dir read-only. Offloaded segments cannot be read through it; a node
// verifies those whenever it reads them from tiered storage.
func openLog(dir string) (*seglog.Log, error) {
	fs := tiered.New(tiered.Options{Disk: vfs.OS{}, Dir: dir})
	return seglog.Open(fs, dir, seglog.Options{ReadOnly: true, SegmentBytes: 1 << 30})
}

// dumpedEntry is one line of the output of "log dump".
type dumpedEntry struct {
	Index    uint64          `json:"index"`
	Term     uint64          `json:"term"`
	Position int64           `json:"position"`
	At       string          `json:"at,omitempty"`
	Commands []string        `json:"commands,omitempty"`
	Messages []dumpedMessage `json:"messages,omitempty"`
	Bytes    int             `json:"bytes"`
}

type dumpedMessage struct {
	Topic    string `json:"topic"`
	Queue    int32  `json:"queue"`
	Offset   int64  `json:"offset"`
	Position int64  `json:"position"`
	ID       string `json:"id,omitempty"`
	Tags     string `json:"tags,omitempty"`
	Keys     string `json:"keys,omitempty"`
	Body     int    `json:"bodyBytes"`
}

var errLimitReached = errors.New("limit reached")

func dumpLog(out io.Writer, dir string, from uint64, limit int) error {
	l, err := openLog(dir)
	if err != nil {
		return err
	}
	defer l.Close()
	enc := json.NewEncoder(out)
	n := 0
	next := max(from, l.FirstIndex())
	for _, s := range l.Segments() {
		if s.Offloaded { // skip offloaded segments, which are always the oldest
			next = max(next, s.LastIndex+1)
		}
	}
	for err == nil && next <= l.LastIndex() {
		next, err = l.Read(next, 1<<20, func(r seglog.Record) error {
			n++
			if n > limit {
				return errLimitReached
			}
			d, err := decodeEntry(r)
			if err != nil {
				return err
			}
			return enc.Encode(d)
		})
	}
	if errors.Is(err, errLimitReached) {
		return nil
	}
	return err
}

func decodeEntry(r seglog.Record) (dumpedEntry, error) {
	d := dumpedEntry{Index: r.Index, Term: r.Term, Position: r.Pos, Bytes: len(r.Data)}
	if r.Type != 0 {
		d.Commands = []string{"members"}
		return d, nil
	}
	b, err := entry.Decode(r.Data)
	if err != nil {
		return d, fmt.Errorf("entry %d: %w", r.Index, err)
	}
	if b.NowMicros > 0 {
		d.At = time.UnixMicro(b.NowMicros).UTC().Format(time.RFC3339Nano)
	}
	err = b.Commands(func(k entry.Kind, body []byte) error {
		d.Commands = append(d.Commands, fmt.Sprintf("%d %.200q", k, body))
		return nil
	})
	if err != nil {
		return d, err
	}
	base := r.Pos + seglog.RecordHeaderSize
	return d, b.Messages(func(at int, v message.View, _ entry.Origin) error {
		if v.Position() != base+int64(at) {
			return fmt.Errorf("entry %d: a message of topic %s records position %d but is stored at %d", r.Index, v.Topic(),
				v.Position(), base+int64(at))
		}
		p := v.Properties()
		d.Messages = append(d.Messages, dumpedMessage{
			string(v.Topic()), v.QueueID(), v.QueueOffset(), v.Position(),
			string(message.Property(p, message.PropUniqKey)),
			string(message.Property(p, message.PropTags)), string(message.Property(p, message.PropKeys)), v.BodySize(),
		})
		return nil
	})
}

func verifyLog(out io.Writer, dir string) error {
	l, err := openLog(dir)
	if err != nil {
		return err
	}
	defer l.Close()
	entries, messages := 0, 0
	for _, s := range l.Segments() {
		if s.Offloaded {
			fmt.Fprintf(out, "%s: entries %d to %d are offloaded to log.store and were not verified\n", s.Name, s.FirstIndex,
				s.LastIndex)
			continue
		}
		if err := l.Verify(s.Seq); err != nil {
			return err
		}
		next := s.FirstIndex
		for next <= s.LastIndex {
			next, err = l.Read(next, 1<<20, func(r seglog.Record) error {
				d, err := decodeEntry(r)
				entries, messages = entries+1, messages+len(d.Messages)
				return err
			})
			if err != nil {
				return err
			}
		}
		fmt.Fprintf(out, "%s: entries %d to %d, positions %d to %d: ok\n", s.Name, s.FirstIndex, s.LastIndex,
			s.FirstPos, s.EndPos)
	}
	if err := verifyRetained(out, dir); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s, %s: ok\n", format.Plural(entries, "entry"), format.Plural(messages, "message"))
	return nil
}
