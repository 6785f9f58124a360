package policy

import (
	"cmp"
	"errors"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Limits of a receiver's intervals.
const (
	maxGroupWait = 10 * time.Minute
	minRepeat    = 5 * time.Minute
	maxRepeat    = 7 * 24 * time.Hour
)

// Receiver is a destination for notifications, without its URL and secret.
type Receiver struct {
	Name string `json:"name"` // unique name
	// alertmanager, webhook, dingtalk, feishu, wecom, slack or email.
	Type     string   `json:"type"`
	From     string   `json:"from,omitempty"`     // for e-mail, the sender's address
	To       []string `json:"to,omitempty"`       // for e-mail, the recipients' addresses
	Language string   `json:"language,omitempty"` // en (the default) or zh
	Match    Match    `json:"match"`              // the alerts that it receives; all if it is empty
	// How long to wait for further alerts before a notification is sent, up to 10m.
	GroupWait string `json:"groupWait,omitempty"`
	// How often to send a firing alert again until it is acknowledged, from 5m to 168h; absent for never.
	Repeat string `json:"repeat,omitempty"`
}

// StoredReceiver is a Receiver as the registry stores it. Many services put a token in the URL, so the URL is encrypted
// like the secret.
type StoredReceiver struct {
	Receiver
	Host   string `json:"host"` // of the URL, for display
	URL    []byte `json:"url"`
	Secret []byte `json:"secret,omitempty"`
}

// Route is a valid StoredReceiver with its values parsed.
type Route struct {
	StoredReceiver
	Version     uint64 // changes whenever the receiver does
	Wait, Every time.Duration
}

// Normalize validates the fields that do not depend on the receiver's type. An error starts with a field's name.
func (r *Receiver) Normalize() error {
	_, _, err := r.intervals()
	return err
}

func (r *Receiver) intervals() (wait, every time.Duration, err error) {
	err = cmp.Or(text("name", &r.Name, maxPatternBytes), CheckName(r.Name), text("from", &r.From, maxPatternBytes),
		text("groupWait", &r.GroupWait, maxPatternBytes), text("repeat", &r.Repeat, maxPatternBytes), r.Match.normalize())
	if err == nil {
		r.To, err = normalizeList("to", r.To)
	}
	if _, invalid := catalog.ParseLanguage(r.Language); err == nil && invalid != nil {
		err = choose("language", &r.Language, []string{"en", "zh"})
	}
	if err == nil && r.GroupWait != "" {
		wait, err = duration("groupWait", r.GroupWait, 0, maxGroupWait)
	}
	if err == nil && r.Repeat != "" {
		every, err = duration("repeat", r.Repeat, minRepeat, maxRepeat)
	}
	return wait, every, err
}

// ErrNoReceiver means that no receiver has the requested name.
var ErrNoReceiver = errors.New("no such receiver")
