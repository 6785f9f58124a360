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
		return fmt.Errorf("%q is no threshold like 300, 5m or 85%%", n.Value)
	}
	*v = threshold(d.Seconds())
	return nil
}

// Receiver types and limits.
const (
	alertmanager    = "alertmanager"
	Webhook         = "webhook"
	receiversMax    = 16
	alertHoldMax    = 24 * time.Hour
	alertSecretFrom = 16 // in bytes
)

func defaultAlerts() Alerts {
	return Alerts{Enabled: true, KeepFiring: Duration(2 * time.Minute)}
}

// check validates the alert settings.
func (c *Alerts) check() error {
	if d := time.Duration(c.KeepFiring); d < 0 || d > alertHoldMax {
		return fmt.Errorf("alerts.keepFiring: %v; from 0s to %v are possible", d, alertHoldMax)
	}
	if u, err := url.Parse(c.PageURL); c.PageURL != "" &&
		(err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "") {
		return fmt.Errorf("alerts.pageURL: %q; possible is what the console's addresses begin with, like https://contrail.example:8080",
			c.PageURL)
	}
	if n := len(c.Receivers); n > receiversMax {
		return fmt.Errorf("alerts.receivers: %d; up to %d are possible", n, receiversMax)
	}
	names := map[string]bool{}
	for i := range c.Receivers {
		r := &c.Receivers[i]
		if err := r.check(); err != nil {
			return fmt.Errorf("alerts.receivers[%d].%w", i, err)
		}
		if names[r.shownName()] {
			return fmt.Errorf("alerts.receivers[%d].name: %q is there twice; give each another name", i, r.shownName())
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
		return fmt.Errorf("type: %q; possible are %s, %s", r.Type, alertmanager, Webhook)
	}
	if _, err := notify.Address(r.URL); err != nil {
		return fmt.Errorf("url: %w", err)
	}
	if _, err := catalog.ParseLanguage(r.Language); err != nil {
		return fmt.Errorf("language: %w", err)
	}
	if r.Type == alertmanager && r.Secret+r.SecretFile != "" {
		return fmt.Errorf("secret: only what a %s gets is signed; use headers for a token", Webhook)
	}
	if r.Secret != "" && (r.SecretFile != "" || len(r.Secret) < alertSecretFrom) {
		return fmt.Errorf("secret: %d bytes; possible are at least %d, here or in secretFile", len(r.Secret),
			alertSecretFrom)
	}
	for name, value := range r.Headers {
		if !isHeaderName(name) || strings.ContainsAny(value, "\r\n\x00") {
			return fmt.Errorf("headers: %q; letters, digits, - and _ are possible in a name, and one line as its value",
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
		return fmt.Errorf("alerts.rules: %q; possible are %s", id, strings.Join(ruleNames(), ", "))
	}
	if t := r.Threshold; t != nil &&
		(c.Unit == engine.UnitNone || math.IsNaN(float64(*t)) || *t < 0 || math.IsInf(float64(*t), 0) ||
			c.Unit == engine.UnitShare && *t > 1) {
		possible := map[string]string{engine.UnitNone: "none: it is so or it is not", engine.UnitShare: "0% to 100%",
			engine.UnitSeconds: "a time from 0s on"}[c.Unit]
		if possible == "" {
			possible = "a number from 0 on (" + c.Unit + ")"
		}
		return fmt.Errorf("alerts.rules.%s.threshold: %v; possible is %s", id, *t, possible)
	}
	if h := r.Hold; h != nil && (*h < 0 || time.Duration(*h) > alertHoldMax) {
		return fmt.Errorf("alerts.rules.%s.hold: %v; from 0s to %v are possible", id, time.Duration(*h), alertHoldMax)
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
			if len(o.Secret) < alertSecretFrom {
				return nil, fmt.Errorf("alerts.receivers[%d].secretFile: %d bytes; at least %d are possible", i,
					len(o.Secret), alertSecretFrom)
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
