package apiclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/contrailmq/contrail/ui/api"
)

const jobMediaType = "application/x-ndjson"

// maxJobSilence limits the wait for each line of a job. It is longer than a node without job support takes to respond.
const maxJobSilence = time.Minute

// runJob sends a request as a job, and returns its result. A node without job support sends only the result.
func (c *Console) runJob(ctx context.Context, method, path string, body io.Reader) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(maxJobSilence, func() { cancel(fmt.Errorf("the node sent nothing for %v", maxJobSilence)) })
	defer silence.Stop()
	resp, err := c.openAccepting(ctx, method, path, body, jobMediaType)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	limited := io.LimitReader(resp.Body, maxResponseBytes)
	if resp.Header.Get("Content-Type") != jobMediaType {
		return io.ReadAll(limited)
	}
	defer c.OnProgress(nil)
	for d := json.NewDecoder(limited); ; silence.Reset(maxJobSilence) {
		var line api.JobLine
		switch err := d.Decode(&line); {
		case err != nil:
			return nil, fmt.Errorf("the job was interrupted: %w", cmp.Or(context.Cause(ctx), err))
		case line.Problem != nil:
			return nil, &apiError{*line.Problem, line.Problem.Status}
		case line.Result != nil:
			return line.Result, nil
		case line.Progress != nil:
			c.OnProgress(line.Progress)
		}
	}
}
