package notify

import (
	"context"
	"encoding/json"
	"maps"
	"strings"
	"time"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/prometheus"
	"github.com/contrailmq/contrail/alerts/rules"
)

// forgetAfter is when an Alertmanager takes an alarm for over of which it hears nothing any more: four of the minutes
// after which it is told again, as Prometheus does it.
const forgetAfter = 4 * time.Minute

// Alertmanager tells one Alertmanager. Each of a cluster is to be told, not a balancer in front of them.
type Alertmanager struct{ o Options }

// NewAlertmanager checks the address: that of the Alertmanager, with its path prefix if it has one.
func NewAlertmanager(o Options) (*Alertmanager, error) {
	u, err := Address(o.URL)
	if err != nil {
		return nil, err
	}
	o.URL = strings.TrimSuffix(u.String(), "/") + "/api/v2/alerts"
	return &Alertmanager{o}, nil
}

// Name and the like implement engine.Receiver.
func (m *Alertmanager) Name() string   { return m.o.Name }
func (m *Alertmanager) Kind() string   { return "alertmanager" }
func (m *Alertmanager) Standing() bool { return true }

// postable is PostableAlert of the API v2.
type postable struct {
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     string            `json:"startsAt"`
	EndsAt       string            `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL,omitempty"`
}

// Send implements engine.Receiver.
func (m *Alertmanager) Send(ctx context.Context, alarms []engine.Alarm) error {
	all := make([]postable, 0, len(alarms))
	for i, d := range m.o.diagnose(alarms) {
		all = append(all, m.postable(&alarms[i], d))
	}
	body, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return m.o.post(ctx, m.o.URL, body, nil)
}

// postable has the labels that Prometheus gives to the same alarm, so that routes, silences and inhibitions hold for
// both.
func (m *Alertmanager) postable(a *engine.Alarm, d *Diagnosis) postable {
	r, _ := rules.Find(a.Rule)
	l := m.o.Locale
	p := postable{
		Labels: map[string]string{"alertname": r.Alert, "severity": string(r.Severity), "alarm": r.ID,
			"cluster": m.o.Cluster},
		StartsAt: at(a.Fired), EndsAt: at(a.Resolved), GeneratorURL: m.o.page(a),
		Annotations: map[string]string{"summary": a.Summary(l), "description": r.Meaning(l) + " " + a.FirstStep(l),
			"runbook_url": prometheus.Runbook + r.ID},
	}
	if d != nil { // in the description, because existing notification templates show no other long annotation
		p.Annotations["description"] = d.Text + "\n" + p.Annotations["description"]
	}
	maps.Copy(p.Labels, a.Labels)
	if p.GeneratorURL != "" {
		p.Annotations["page"] = p.GeneratorURL
	}
	if a.State != engine.Resolved {
		p.EndsAt = m.o.now().Add(forgetAfter).UTC().Format(time.RFC3339)
	}
	return p
}
