package findings

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/contrailmq/contrail/diagnostics/ledger"
)

const (
	format = 1
	// MaxSavedBytes limits the result of Save, before and after compression. The limits on subjects keep it far lower.
	MaxSavedBytes = 512 << 20
)

// state is the part of an Analyzer that survives a restart: the history of each subject, and the episodes.
type state struct {
	Format    int                 `json:"format"`
	Now       int64               `json:"now"` // the end of the newest bucket
	Groups    map[string]*group   `json:"groups"`
	Topics    map[string]*topic   `json:"topics"`
	Open      map[string]*episode `json:"open"` // by episodeKey
	Ended     []Finding           `json:"ended"`
	Forgotten int64               `json:"forgotten"` // the end of the last episode that was dropped from Ended
	Periods   []Period            `json:"periods"`
	// Shortened holds the recent changes that shortened a retention, by topic. The cluster's has an empty topic.
	Shortened    map[string]ledger.Change `json:"shortened,omitzero"`
	Applications map[string]*application  `json:"applications,omitzero"`
}

// Save returns the Analyzer's history and episodes as gzip-compressed JSON.
func (a *Analyzer) Save() []byte {
	a.Format = format
	plain, _ := json.Marshal(&a.state) // all numbers are finite
	return compress(plain)
}

func compress(plain []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	_, _ = z.Write(plain) // writes to a bytes.Buffer do not fail
	_ = z.Close()
	return b.Bytes()
}

// Load restores the result of Save. It must be called before the first Step, and changes nothing if it fails.
func (a *Analyzer) Load(saved []byte) error {
	z, err := gzip.NewReader(bytes.NewReader(saved))
	if err != nil {
		return err
	}
	plain, err := io.ReadAll(io.LimitReader(z, MaxSavedBytes)) // reading to the end verifies the checksum
	if err != nil {
		return err
	}
	var s state
	if err := json.Unmarshal(plain, &s); err != nil {
		return err
	}
	if s.Format != format {
		return fmt.Errorf("it has format %d, but this release supports only %d", s.Format, format)
	}
	for name, g := range s.Groups {
		if g != nil {
			g.name, g.Queues = name, slices.DeleteFunc(g.Queues, func(q *queue) bool { return q == nil })
			maps.DeleteFunc(g.Work, func(_ string, w *throughput) bool { return w == nil })
			g.upgradeUse()
			a.Groups[name] = g
		}
	}
	for name, t := range s.Topics {
		if t != nil {
			t.name, a.Topics[name] = name, t
		}
	}
	for name, app := range s.Applications {
		if app != nil && app.Groups != nil {
			app.name, a.Applications[name] = name, app
		}
	}
	a.assignGroups()
	maps.DeleteFunc(s.Open, func(_ string, e *episode) bool {
		return e == nil || e.Current.Values == nil || e.Worst.Values == nil
	})
	for id, e := range s.Open {
		e.markStale()
		a.Open[id] = e
	}
	maps.Copy(a.Shortened, s.Shortened)
	a.Now, a.saved, a.Ended, a.Forgotten, a.Periods = s.Now, s.Now, s.Ended, s.Forgotten, s.Periods
	return nil
}
