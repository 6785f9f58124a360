package api

import "encoding/json"

// A JobLine is one line of the response to a request that runs as a job. Exactly one field is set. The last line has
// the result or a problem, so a response that ends without either was interrupted.
type JobLine struct {
	Progress *JobProgress    `json:"progress,omitempty"` // sent about once a second
	Result   json.RawMessage `json:"result,omitempty"`   // the operation's application/json response
	Problem  *Problem        `json:"problem,omitempty"`  // the error, with the HTTP status that it would have had
}

// JobProgress reports how far a job is. It starts again from 0 if the job had to give its slot to another request.
type JobProgress struct {
	Waiting bool  `json:"waiting"` // whether the job is waiting for other requests to finish
	Done    int64 `json:"done"`    // the finished part of total
	Total   int64 `json:"total"`   // the amount of work, in arbitrary units; 0 while it is unknown
}
