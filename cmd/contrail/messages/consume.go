package messages

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/base/platform"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// Consume prints the messages of a topic.
type Consume struct {
	client.Cluster
	Topic    string
	From     string
	Group    string // if empty, messages are read without being consumed
	Tag, Key string
	Format   string
	Encoding string // of the bodies that are not UTF-8
	JSON     bool
	Follow   bool
	Count    int // maximum messages to print; 0 means no limit
	Out, Err io.Writer

	printed int
}

// Run prints messages until ctx is canceled, Count is reached or, unless Follow is set, there are
// none left.
func (c *Consume) Run(ctx context.Context) error {
	p := &printer{out: c.Out, warnings: c.Err, terminal: terminal.Is(c.Out)}
	from, err := client.ParseStart(c.From, time.Now())
	if err != nil {
		return fmt.Errorf("--from %q: %w", c.From, err)
	}
	p.encoding, err = charset.Lookup(c.Encoding)
	if err != nil {
		return fmt.Errorf("--encoding: %w", err)
	}
	if !c.JSON {
		p.parts, err = parseFormat(c.Format)
		if err != nil {
			return err
		}
	}
	if c.Count < 0 {
		return fmt.Errorf("invalid --count %d: must be positive, or 0 for no limit", c.Count)
	}
	f := client.Filter{Tags: tags(c.Tag), Key: c.Key}
	if c.Group != "" {
		err = c.consumeAsGroup(ctx, p, from, f)
	} else {
		err = c.browse(ctx, p, from, f)
	}
	if platform.Is(err, syscall.EPIPE) { // the reader closed the pipe, as "| head" does
		return nil
	}
	return err
}

func tags(text string) (all []string) {
	for tag := range strings.SplitSeq(text, "||") {
		tag = strings.TrimSpace(tag)
		if tag != "" && tag != "*" {
			all = append(all, tag)
		}
	}
	return all
}

func (c *Consume) browse(ctx context.Context, p *printer, from client.Start, f client.Filter) error {
	t, err := client.NewTail(c.Cluster, c.Topic, from, f)
	if err != nil {
		return err
	}
	defer t.Close()
	var outputErr error
	handle := func(m *client.Message) bool {
		outputErr = p.print(m)
		c.printed++
		return outputErr == nil && c.printed != c.Count
	}
	if c.Follow {
		err = t.Follow(ctx, handle, c.warnUnavailable)
	} else {
		err = t.Each(ctx, handle)
	}
	return errors.Join(outputErr, err)
}

func (c *Consume) consumeAsGroup(ctx context.Context, p *printer, from client.Start, f client.Filter) error {
	switch {
	case c.Key != "":
		return errors.New("--key cannot be used with --group: the group would lose the messages that are not printed")
	case from.Last > 0 || !from.Time.IsZero():
		return fmt.Errorf("--from %s cannot be used with --group: a new group starts at the beginning or the end; use contrail group reset-offset to move it",
			c.From)
	}
	m, err := client.Join(c.Cluster, c.Group, c.Topic, from.End, f)
	if err != nil {
		return err
	}
	defer m.Close()
	return m.Each(ctx, c.Follow, c.Count, p.print, c.warnUnavailable)
}

func (c *Consume) warnUnavailable(err error) { fmt.Fprintf(c.Err, "waiting for the broker: %v\n", err) }
