package server

import (
	"net/url"
	"testing"
)

func TestParametersAcceptPastedInput(t *testing.T) {
	const id, micros = "7F0000012A9F18B4AAC25C1E3D2F00C3", 1_795_528_980_000_000
	for _, from := range []string{"1795528980000000", "1795528980000", "1795528980", "2026/11/24 14:03"} {
		c := newConsole(t, nil)
		w := c.get(t, "/api/v1/messages?topic=orders&to=1795529000000000&from="+url.QueryEscape(from))
		if q := c.trail.queries; len(q) == 0 || q[0].FromMicros != micros {
			t.Errorf("from=%s: status %d, queries %+v", from, w.Code, q)
		}
	}
	c := newConsole(t, nil)
	c.get(t, "/api/v1/messages/"+url.PathEscape(` "`+id+`" `))
	if len(c.trail.ids) == 0 || c.trail.ids[0] != id {
		t.Errorf("an ID in quotes was looked up as %q", c.trail.ids)
	}
}
