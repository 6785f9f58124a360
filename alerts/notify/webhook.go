package notify

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/rules"
)

// Webhook tells any HTTP server.
type Webhook struct{ o Options }

// NewWebhook checks the address.
func NewWebhook(o Options) (*Webhook, error) {
	if _, err := Address(o.URL); err != nil {
		return nil, err
	}
	return &Webhook{o}, nil
}

// Name and the like implement engine.Receiver.
func (w *Webhook) Name() string   { return w.o.Name }
func (w *Webhook) Kind() string   { return "webhook" }
func (w *Webhook) Standing() bool { return false }

// Payload is what a webhook gets: alarms that began to fire or are over. Times are RFC 3339, UTC; "": not yet.
type Payload struct {
	Version int      `json:"version"` // 1
	Cluster string   `json:"cluster"`
	SentAt  string   `json:"sentAt"`
	Text    string   `json:"text"` // all alarms, for people
	Alarms  []Notice `json:"alarms"`
}

// Notice is one alarm.
type Notice struct {
	ID         string            `json:"id"`    // the same from its beginning to its end
	State      string            `json:"state"` // firing, resolved
	Rule       string            `json:"rule"`
	Alert      string            `json:"alert"`    // the rule's name in Prometheus
	Severity   string            `json:"severity"` // critical, major, warning
	Title      string            `json:"title"`    // what
	Labels     map[string]string `json:"labels"`   // where
	Summary    string            `json:"summary"`  // what, where, value against threshold
	Value      float64           `json:"value"`
	Threshold  float64           `json:"threshold"`
	Unit       string            `json:"unit"` // of both; "": there are none
	Since      string            `json:"since"`
	FiredAt    string            `json:"firedAt"`
	ResolvedAt string            `json:"resolvedAt"`
	Meaning    string            `json:"meaning"`
	FirstStep  string            `json:"firstStep"`
	Page       string            `json:"page"`     // "" without alerts.pageURL
	Messages   []string          `json:"messages"` // ids of examples
	// Diagnosis is set for firing alerts about a consumer group, a topic or transactions.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty"`
}

// Send implements engine.Receiver.
func (w *Webhook) Send(ctx context.Context, alarms []engine.Alarm) error {
	diagnoses := w.o.diagnose(alarms)
	now := w.o.now()
	p := Payload{Version: 1, Cluster: w.o.Cluster, SentAt: at(now.UnixMilli())}
	var texts []string
	for i := range alarms {
		n, text := w.notice(&alarms[i], diagnoses[i])
		p.Alarms, texts = append(p.Alarms, n), append(texts, text)
	}
	p.Text = strings.Join(texts, "\n\n")
	body, err := json.Marshal(p)
	if err != nil {
		return err
	}
	headers := map[string]string{}
	if len(w.o.Secret) > 0 {
		timestamp := strconv.FormatInt(now.Unix(), 10)
		headers["X-Contrail-Timestamp"], headers["X-Contrail-Signature"] = timestamp,
			Signature(w.o.Secret, timestamp, body)
	}
	return w.o.post(ctx, w.o.URL, body, headers)
}

func (w *Webhook) notice(a *engine.Alarm, d *Diagnosis) (Notice, string) {
	r, _ := rules.Find(a.Rule)
	c, _ := engine.CheckOf(a.Rule)
	l := w.o.Locale
	n := Notice{
		ID: a.ID, State: string(a.State), Rule: r.ID, Alert: r.Alert, Severity: string(r.Severity), Title: r.Title(l),
		Labels: a.Labels, Summary: a.Summary(l),
		Value: a.Value, Threshold: a.Threshold, Unit: c.Unit, Since: at(a.Since), FiredAt: at(a.Fired),
		ResolvedAt: at(a.Resolved),
		Meaning:    r.Meaning(l), FirstStep: a.FirstStep(l), Page: w.o.page(a), Messages: []string{}, Diagnosis: d,
	}
	if a.Frozen != nil {
		for _, m := range a.Frozen.Examples {
			n.Messages = append(n.Messages, m.ID)
		}
	}
	return n, w.o.text(a, &r, d)
}

// Signature is what a receiver compares with X-Contrail-Signature. It should refuse timestamps that are minutes old.
func Signature(secret []byte, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(timestamp + "."))
	mac.Write(body)
	return "v1=" + hex.EncodeToString(mac.Sum(nil))
}
