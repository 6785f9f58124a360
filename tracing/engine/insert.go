package engine

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

// pipeBytes is the requested size of an INSERT's pipe. maxDrainBytes is how much of a rejected body
// is still read, so that the client receives the error rather than a broken connection.
const (
	pipeBytes     = 1 << 20
	maxDrainBytes = 256 << 20
)

// insert runs an INSERT whose rows are in the request body. The rows go through a pipe that the engine
// opens in /proc, because the library ends inline data at an empty line, which binary data may contain.
func (f *front) insert(ctx context.Context, s *session, q *request, n uint64, wait waiter) (summary, error) {
	source, sink, err := os.Pipe()
	if err != nil {
		return summary{}, err
	}
	defer source.Close()
	grow(sink)
	feedCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	fed := make(chan error, 1)
	go func() {
		err := feed(sink, q.data, wait)
		if err != nil {
			cancel(err) // kill the statement before closing the pipe, or it would treat EOF as the end of the rows
			poison(sink)
		}
		_ = sink.Close()
		fed <- err
	}()
	sum, err := f.plain(feedCtx, s, q, insertFrom(q, int(source.Fd()), n), n)
	_ = source.Close() // if the feeder is still writing, it gets EPIPE and drains the body
	if bad := <-fed; bad != nil {
		s.spent = true // the killed statement leaves the session in an unknown state
		return sum, exceptionf(codeNetwork, "read the rows of the INSERT: %v", bad)
	}
	return sum, err
}

// insertFrom rewrites `INSERT INTO t (…) [SETTINGS …] [FORMAT F]` to read from a file descriptor, with the request's
// settings before the text's own.
func insertFrom(q *request, fd int, n uint64) string {
	format := q.format
	if format == "" {
		format = q.output
	}
	settings := q.text[q.settingsAt:q.formatAt]
	if len(q.settings) > 0 {
		settings = "SETTINGS " + assignments(q.settings)
		if q.settingsAt < q.formatAt {
			settings += ", " + q.text[q.settingsAt+len("SETTINGS"):q.formatAt]
		}
	}
	return fmt.Sprintf("%s FROM INFILE '/proc/self/fd/%d' COMPRESSION 'none' %s %s FORMAT %s",
		strings.TrimSpace(q.text[:q.settingsAt]), fd, settings, markOf(n), format)
}

func assignments(settings []setting) string {
	parts := make([]string, len(settings))
	for i, v := range settings {
		parts[i] = v.name + " = " + quote(v.value)
	}
	return strings.Join(parts, ", ")
}

// stall is how long a single read of a request body, or write of a response, may block. It keeps an unresponsive
// client from occupying a session.
const stall = 2 * time.Minute

// waiter is called with true before each read from the client, and with false after the last.
type waiter func(more bool)

// noDeadline is the waiter for bodies that are already in memory.
func noDeadline(bool) {}

// feed copies the body into the pipe. It returns an error if the body is truncated. If the engine stops reading, feed
// drains the rest of the body, and returns an error if that is maxDrainBytes or more.
func feed(sink io.Writer, body io.Reader, wait waiter) error {
	buffer := make([]byte, 256<<10)
	defer wait(false)
	for {
		wait(true)
		n, err := body.Read(buffer)
		if n > 0 {
			if _, werr := sink.Write(buffer[:n]); werr != nil {
				_, err := io.CopyN(io.Discard, body, maxDrainBytes)
				if err == nil {
					return errors.New("the INSERT was rejected and its body is too large to drain")
				}
				return nil
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// poison writes bytes that are invalid in every binary format, so that a body truncated between two
// blocks is not accepted as complete.
func poison(sink io.Writer) { _, _ = sink.Write(bytes.Repeat([]byte{0xff}, 64)) }
