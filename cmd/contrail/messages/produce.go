package messages

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/contrailmq/contrail/broker/base/format"
	"github.com/contrailmq/contrail/broker/operations/client"
	"github.com/contrailmq/contrail/cmd/contrail/internal/terminal"
)

// producerGroup is the producer group that the command uses.
const producerGroup = "contrail-produce"

// Produce sends messages from the command line, a file or standard input.
type Produce struct {
	client.Cluster
	Topic string
	client.Draft
	Body     string
	File     string // file that holds the body; "-" reads In; if empty, Body is used
	Lines    bool   // send each line of In as a message, ignoring Body and File
	JSON     bool
	In       io.Reader
	Out, Err io.Writer

	sent, failed, empty, last int
	duplicates                int
	outputErr                 error // first error from writing to Out
	progressAt                time.Time
	progress                  bool
}

// Run sends the messages and prints where each one was stored. It returns an error unless all were stored.
func (p *Produce) Run(ctx context.Context) error {
	if p.Lines {
		return p.lines(ctx)
	}
	body, err := p.readBody()
	if err != nil {
		return err
	}
	if len(body) == 0 {
		return errors.New("the body is empty; RocketMQ consumers require at least 1 byte")
	}
	s, err := client.Send(p.Cluster, p.Topic, producerGroup, p.Draft, body)
	if err != nil {
		return err
	}
	return p.printOutcome(&client.Outcome{Stored: s})
}

func (p *Produce) readBody() ([]byte, error) {
	from := p.In
	switch p.File {
	case "":
		return []byte(p.Body), nil
	case "-":
	default:
		f, err := os.Open(p.File)
		if err != nil {
			return nil, fmt.Errorf("--file: %w", err)
		}
		defer f.Close()
		from = f
	}
	b, err := io.ReadAll(io.LimitReader(from, client.MaxBodyBytes+1))
	if err == nil && len(b) > client.MaxBodyBytes {
		err = fmt.Errorf("the file exceeds the maximum body size of %d bytes", client.MaxBodyBytes)
	}
	if err != nil {
		return nil, fmt.Errorf("--file %s: %w", p.File, err)
	}
	return b, nil
}

// lines sends each input line as a message, and collects responses whenever no input is ready.
func (p *Produce) lines(ctx context.Context) error {
	producer, err := client.NewProducer(p.Cluster, p.Topic, producerGroup, p.Draft, p.reportLine)
	if err != nil {
		return err
	}
	defer producer.Close()
	interactive := terminal.Is(p.In)
	p.progress = terminal.Is(p.Err) && !terminal.Is(p.Out)
	if interactive {
		fmt.Fprintln(p.Err, "Each line is sent as a message. Press "+terminal.EndOfInput+" to finish.")
	}
	ended, stop := context.WithCancel(ctx)
	defer stop()
	all := make(chan line, 100)
	go readLines(ended, p.In, all)
	for producer.Stopped() == nil && p.outputErr == nil {
		l, more, err := nextLine(ctx, producer, all)
		if err != nil && !interactive {
			p.finish(producer)
			return fmt.Errorf("interrupted; lines after line %d were not sent", p.last)
		}
		if err != nil || !more {
			break
		}
		p.last = l.n
		switch {
		case l.err != nil && l.n == 0:
			p.finish(producer)
			return fmt.Errorf("cannot read standard input: %w; the lines read before the error were sent", l.err)
		case l.err != nil:
			for producer.AwaitNext() { // drain first, so that outcomes are reported in line order
			}
			p.reportLine(&client.Outcome{Line: l.n, Err: l.err})
		case len(l.body) == 0:
			p.empty++
		default:
			producer.Send(l.n, l.body)
		}
	}
	p.finish(producer)
	return p.finalError(producer.Stopped())
}

// nextLine returns the next input line. While none is ready, it collects outstanding responses.
func nextLine(ctx context.Context, producer *client.Producer, all <-chan line) (l line, more bool, err error) {
	for {
		select {
		case l, more = <-all:
			return l, more, ctx.Err()
		default:
		}
		if !producer.AwaitNext() {
			break
		}
	}
	select {
	case l, more = <-all:
		return l, more, nil
	case <-ctx.Done():
		return l, false, ctx.Err()
	}
}

func (p *Produce) finish(producer *client.Producer) {
	for producer.AwaitNext() {
	}
	if p.progress {
		fmt.Fprint(p.Err, terminal.EraseLine())
	}
	done := format.Plural(p.sent-p.failed-p.duplicates, "message") + " stored"
	if p.duplicates > 0 {
		done += fmt.Sprintf(", %d deduplicated", p.duplicates)
	}
	if p.empty > 0 {
		done += ", " + format.Plural(p.empty, "empty line") + " skipped"
	}
	fmt.Fprintln(p.Err, done)
}

func (p *Produce) finalError(stopped error) error {
	switch {
	case p.outputErr != nil:
		return p.outputErr
	case stopped != nil:
		return fmt.Errorf("%d of %s not stored, and lines after line %d were not sent: %w", p.failed,
			format.Plural(p.sent, "message"), p.last, stopped)
	case p.failed > 0:
		return fmt.Errorf("%d of %s not stored", p.failed, format.Plural(p.sent, "message"))
	}
	return nil
}

// reportLine reports the outcome for one line.
func (p *Produce) reportLine(o *client.Outcome) {
	p.sent++
	if o.Err != nil {
		p.failed++
		fmt.Fprintf(p.Err, "line %d: %v\n", o.Line, o.Err)
		return
	}
	if o.Duplicate {
		p.duplicates++
	}
	err := p.printOutcome(o)
	if err != nil && p.outputErr == nil {
		p.outputErr = fmt.Errorf("messages were sent up to line %d, but printing their offsets failed: %w", o.Line, err)
	}
	if now := time.Now(); p.progress && now.Sub(p.progressAt) > progressInterval {
		p.progressAt = now
		fmt.Fprintf(p.Err, "\r%d stored", p.sent-p.failed-p.duplicates)
	}
}

const progressInterval = 200 * time.Millisecond

func (p *Produce) printOutcome(o *client.Outcome) error {
	if p.JSON {
		return json.NewEncoder(p.Out).Encode(o)
	}
	note, scheduled := "", ", scheduled; to cancel it"
	if o.Duplicate {
		note = " (duplicate; not stored again)"
		scheduled = note + "; to cancel the original if it is not due yet"
	}
	text := fmt.Sprintf("%s  %s queue %d offset %d%s", o.ID, o.BrokerGroup, o.Queue, o.Offset, note)
	if o.RecallHandle != "" {
		text = fmt.Sprintf("%s %s queue %d%s, run: contrail schedule cancel %s %s", o.ID,
			o.BrokerGroup, o.Queue, scheduled, p.Topic, o.RecallHandle)
	}
	_, err := fmt.Fprintln(p.Out, text)
	return err
}

// line is a line read from standard input.
type line struct {
	n    int // line number, starting at 1; 0 means that reading failed
	body []byte
	err  error
}

// readLines sends the lines of its input to a channel until the input ends or fails. It notices
// that ctx is canceled only after the current read returns.
func readLines(ctx context.Context, from io.Reader, all chan<- line) {
	defer close(all)
	r := bufio.NewReaderSize(from, 64<<10)
	for n := 1; ; n++ {
		body, err := readLine(r)
		if err == io.EOF {
			return
		}
		l := line{n, body, err}
		if err != nil && !errors.Is(err, errLineTooLong) {
			l.n = 0
		}
		select {
		case all <- l:
		case <-ctx.Done():
			return
		}
		if l.n == 0 {
			return
		}
	}
}

var errLineTooLong = fmt.Errorf("the body exceeds the maximum size of %d bytes", client.MaxBodyBytes)

// readLine returns the next line without its trailing \n or \r\n.
func readLine(r *bufio.Reader) (body []byte, err error) {
	long := false
	for {
		part, err := r.ReadSlice('\n')
		long = long || len(body)+len(part) > client.MaxBodyBytes+2
		if !long {
			body = append(body, part...)
		}
		if err == bufio.ErrBufferFull {
			continue
		}
		switch {
		case err == io.EOF && len(body) == 0 && !long, err != nil && err != io.EOF:
			return nil, err
		case long:
			return nil, errLineTooLong
		}
		body = bytes.TrimSuffix(bytes.TrimSuffix(body, []byte("\n")), []byte("\r"))
		return body, nil
	}
}
