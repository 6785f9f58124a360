package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/alerts/engine"
	"github.com/contrailmq/contrail/alerts/notify"
	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/diagnostics/catalog"
)

// Alerts configures alert rules and notifications.
type Alerts struct {
	Enabled bool `yaml:"enabled"`
	// PageURL is the console's base URL, for links in notifications.
	PageURL    string               `yaml:"pageURL"`
	KeepFiring Duration             `yaml:"keepFiring"` // how long a condition must be absent before its alert resolves
	Receivers  []AlertReceiver      `yaml:"receivers"`
	Rules      map[string]AlertRule `yaml:"rules"` // overrides, by rule ID
}

// AlertReceiver is a destination for alert notifications.
type AlertReceiver struct {
	Name       string            `yaml:"name"`
	Type       string            `yaml:"type"` // alertmanager or webhook
	URL        string            `yaml:"url"`
	Secret     string            `yaml:"secret"`     // key for signing webhook requests
	SecretFile string            `yaml:"secretFile"` // alternative to Secret
	Headers    map[string]string `yaml:"headers"`    // added to each request; never logged
	Language   string            `yaml:"language"`   // of the text: en (the default) or zh
}

// AlertRule overrides the defaults of a rule.
type AlertRule struct {
	Off       bool       `yaml:"off"`
	Threshold *threshold `yaml:"threshold"`
	Hold      *Duration  `yaml:"hold"`
}

// threshold is a number in its rule's unit. It may also be written as a duration (10m) or a
// percentage (85%).
type threshold float64

// UnmarshalYAML implements yaml.Unmarshaler.
func (v *threshold) UnmarshalYAML(n *yaml.Node) error {
	if f, err := strconv.ParseFloat(n.Value, 64); err == nil {
		*v = threshold(f)
		return nil
	}
	if share, ok := strings.CutSuffix(n.Value, "%"); ok {
		if f, err := strconv.ParseFloat(strings.TrimSpace(share), 64); err == nil {
			*v = threshold(f / 100)
			return nil
		}
	}
	d, err := parse.Duration(n.Value)
	if err != nil {
		return fmt.Errorf("%q is not a threshold such as 300, 5m or 85%%", n.Value)
	}
	*v = threshold(d.Seconds())
	return nil
}

// Receiver types and limits.
const (
	alertmanager   = "alertmanager"
	Webhook        = "webhook"
	maxReceivers   = 16
	maxAlertHold   = 24 * time.Hour
	minAlertSecret = 16 // in bytes
)

func defaultAlerts() Alerts {
	return Alerts{Enabled: true, KeepFiring: Duration(2 * time.Minute)}
}

// check validates the alert settings.
func (c *Alerts) check() error {
	if d := time.Duration(c.KeepFiring); d < 0 || d > maxAlertHold {
		return fmt.Errorf("invalid alerts.keepFiring %v: must be between 0s and %v", d, maxAlertHold)
	}
	if u, err := url.Parse(c.PageURL); c.PageURL != "" &&
		(err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "") {
		return fmt.Errorf("invalid alerts.pageURL %q: must be the console's base URL, such as https://contrail.example:8080",
			c.PageURL)
	}
	if n := len(c.Receivers); n > maxReceivers {
		return fmt.Errorf("alerts.receivers has %d entries: the limit is %d", n, maxReceivers)
	}
	names := map[string]bool{}
	for i := range c.Receivers {
		r := &c.Receivers[i]
		if err := r.check(); err != nil {
			return fmt.Errorf("alerts.receivers[%d].%w", i, err)
		}
		if names[r.shownName()] {
			return fmt.Errorf("alerts.receivers[%d].name: %q is used twice; give each receiver a unique name", i, r.shownName())
		}
		names[r.shownName()] = true
	}
	for _, id := range slices.Sorted(maps.Keys(c.Rules)) {
		r := c.Rules[id]
		if err := r.check(id); err != nil {
			return err
		}
	}
	return nil
}

func (r *AlertReceiver) check() error {
	if r.Type != alertmanager && r.Type != Webhook {
		return fmt.Errorf("type: %q must be %s or %s", r.Type, alertmanager, Webhook)
	}
	if _, err := notify.Address(r.URL); err != nil {
		return fmt.Errorf("url: %w", err)
	}
	if _, err := catalog.ParseLanguage(r.Language); err != nil {
		return fmt.Errorf("language: %w", err)
	}
	if r.Type == alertmanager && r.Secret+r.SecretFile != "" {
		return fmt.Errorf("secret: only %s requests are signed; use headers to send a token", Webhook)
	}
	if r.Secret != "" && r.SecretFile != "" {
		return errors.New("secret: set either secret or secretFile, not both")
	}
	if r.Secret != "" && len(r.Secret) < minAlertSecret {
		return fmt.Errorf("secret: has %d bytes, but must have at least %d bytes", len(r.Secret), minAlertSecret)
	}
	for name, value := range r.Headers {
		if !isHeaderName(name) || strings.ContainsAny(value, "\r\n\x00") {
			return fmt.Errorf("headers: %q must have only letters, digits, - and _ in its name, and no line break in its value",
				name)
		}
	}
	return nil
}

// shownName returns the receiver's name for the console and the log. It defaults to the host,
// because the rest of the URL may hold a secret.
func (r *AlertReceiver) shownName() string {
	if r.Name != "" {
		return r.Name
	}
	u, _ := url.Parse(r.URL)
	return u.Host
}

func (r *AlertRule) check(id string) error {
	c, ok := engine.CheckOf(id)
	if !ok {
		return fmt.Errorf("alerts.rules: unknown rule %q: must be one of %s", id, strings.Join(ruleNames(), ", "))
	}
	if t := r.Threshold; t != nil &&
		(c.Unit == engine.UnitNone || math.IsNaN(float64(*t)) || *t < 0 || math.IsInf(float64(*t), 0) ||
			c.Unit == engine.UnitShare && *t > 1) {
		allowed := map[string]string{engine.UnitNone: "omitted, because the rule has no threshold", engine.UnitShare: "between 0% and 100%",
			engine.UnitSeconds: "a duration of at least 0s"}[c.Unit]
		if allowed == "" {
			allowed = "a number of at least 0 (" + c.Unit + ")"
		}
		return fmt.Errorf("invalid alerts.rules.%s.threshold %v: must be %s", id, *t, allowed)
	}
	if h := r.Hold; h != nil && (*h < 0 || time.Duration(*h) > maxAlertHold) {
		return fmt.Errorf("invalid alerts.rules.%s.hold %v: must be between 0s and %v", id, time.Duration(*h), maxAlertHold)
	}
	return nil
}

func ruleNames() (names []string) {
	for _, c := range engine.Checks() {
		names = append(names, c.Rule)
	}
	return names
}

// Settings returns the default settings of all rules with the overrides applied.
func (c *Alerts) Settings() []engine.Setting {
	all := engine.Defaults()
	for i := range all {
		r := c.Rules[all[i].Rule]
		all[i].Off = r.Off
		if r.Threshold != nil {
			all[i].Threshold = float64(*r.Threshold)
		}
		if r.Hold != nil {
			all[i].Hold = time.Duration(*r.Hold)
		}
	}
	return all
}

// OpenReceivers returns the configured receivers. diagnose may be nil.
func (c *Alerts) OpenReceivers(cluster string, diagnose notify.Diagnoser) (all []engine.Receiver, err error) {
	for i := range c.Receivers {
		r := &c.Receivers[i]
		o := notify.Options{Name: r.shownName(), URL: r.URL, Secret: []byte(r.Secret), Headers: r.Headers,
			Console: c.PageURL, Cluster: cluster, Diagnose: diagnose}
		o.Locale, err = catalog.ParseLanguage(r.Language)
		if err != nil {
			return nil, fmt.Errorf("alerts.receivers[%d].language: %w", i, err)
		}
		if r.SecretFile != "" {
			secret, err := ReadSecret(r.SecretFile)
			if err != nil {
				return nil, fmt.Errorf("alerts.receivers[%d].secretFile: %w", i, err)
			}
			o.Secret = []byte(secret)
			if len(o.Secret) < minAlertSecret {
				return nil, fmt.Errorf("alerts.receivers[%d].secretFile: the secret has %d bytes, but needs at least %d", i,
					len(o.Secret), minAlertSecret)
			}
		}
		var one engine.Receiver
		if r.Type == alertmanager {
			one, err = notify.NewAlertmanager(o)
		} else {
			one, err = notify.NewWebhook(o)
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("alerts.receivers[%d].url", i), err)
		}
		all = append(all, one)
	}
	return all, nil
}
