package apiclient

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/contrailmq/contrail/ui/api"
)

// SearchBodies searches inside the bodies of a topic, and calls each for every line of the response. It returns the
// last line that it received, even with an error, because that line holds the coverage so far and the cursor for continuing.
// Only ctx and the search's own budget limit how long it takes.
func (c *Console) SearchBodies(ctx context.Context, topic string, query url.Values,
	each func(*api.BodySearch) error) (last *api.BodySearch, err error) {
	resp, err := c.open(ctx, http.MethodGet, "/api/v1/topics/"+url.PathEscape(topic)+"/search?"+query.Encode(), nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	for d := json.NewDecoder(resp.Body); last == nil || !last.Done; {
		line := &api.BodySearch{}
		if err := d.Decode(line); err != nil {
			return last, fmt.Errorf("the search was interrupted: %w", cmp.Or(ctx.Err(), err))
		}
		last = line
		if err := each(line); err != nil {
			return last, err
		}
	}
	return last, nil
}
