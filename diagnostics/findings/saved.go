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
	Base      int64               `json:"base,omitzero"` // in the result of SaveEpisodes, the Now of the Save that it continues
	Now       int64               `json:"now"`           // the end of the newest bucket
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
	a.Format, a.base, a.unsaved = format, a.Now, nil
	plain, _ := json.Marshal(&a.state) // all numbers are finite
	return compress(plain)
}

// SaveEpisodes is like Save, but has only the episodes since the last Save, and their subjects. Its size therefore does
// not depend on the number of healthy subjects. It must not be called before the first Save.
func (a *Analyzer) SaveEpisodes() []byte {
	s := state{Format: format, Base: a.base, Now: a.Now, Groups: map[string]*group{}, Topics: map[string]*topic{}, Open: a.Open,
		Ended: a.unsaved, Periods: a.Periods, Shortened: a.Shortened, Applications: map[string]*application{}}
	for _, e := range a.Open {
		group, topic := e.Current.Subject()
		if g := a.Groups[group]; g != nil {
			s.Groups[group] = g
		} else if t := a.Topics[topic]; t != nil {
			s.Topics[topic] = t
		}
		if app := a.applicationOf[group]; app != nil {
			s.Applications[app.name] = app
		}
	}
	plain, _ := json.Marshal(&s)
	return compress(plain)
}

func compress(plain []byte) []byte {
	var b bytes.Buffer
	z, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	_, _ = z.Write(plain) // writes to a bytes.Buffer do not fail
	_ = z.Close()
	return b.Bytes()
}

// Load restores the result of Save, or after that one of SaveEpisodes, which it ignores if it continues another Save. It must be
// called before the first Step, and changes nothing if it fails.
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
	if s.Base != a.base || s.Now < a.Now {
		return nil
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
	clear(a.Open)
	for id, e := range s.Open {
		e.markStale()
		a.Open[id] = e
	}
	maps.Copy(a.Shortened, s.Shortened)
	a.Now, a.saved, a.Periods = s.Now, s.Now, s.Periods
	a.Ended, a.Forgotten = append(a.Ended, s.Ended...), max(a.Forgotten, s.Forgotten)
	if s.Base == 0 {
		a.base = s.Now
	}
	return nil
}
