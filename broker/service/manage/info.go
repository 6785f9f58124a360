package manage

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/parse"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// InfoKinds and ExpectationKinds map KindTopic and KindGroup to the kinds of their objects in the registry.
var (
	InfoKinds        = map[string]string{KindTopic: registry.KindTopic, KindGroup: registry.KindGroup}
	ExpectationKinds = map[string]string{KindTopic: registry.KindTopicExpectation, KindGroup: registry.KindGroupExpectation}
)

// historyKinds returns the kinds of the registry's objects that say how a topic or consumer group behaves.
func historyKinds(kind string) []string {
	if kind == KindGroup {
		return []string{registry.KindGroupExpectation, registry.KindGroupUse}
	}
	return []string{registry.KindTopicExpectation}
}

// Limits on descriptions, in characters.
const (
	maxDescription = 1000
	MaxTeam        = 64
	maxRunbook     = 2000
)

// Describe adds the stored descriptions, teams and runbooks. It omits empty ones unless withDefaults is set.
func (all *Definitions) Describe(state *registry.State, withDefaults bool) {
	optional := func(text string) *string {
		if text == "" && !withDefaults {
			return nil
		}
		return &text
	}
	infoOf := func(kind, name string) (description, team, runbook *string) {
		info := state.Info(kind, name)
		return optional(info.Description), optional(info.Team), optional(info.Runbook)
	}
	for i := range all.Topics {
		d := &all.Topics[i]
		d.Description, d.Team, d.Runbook = infoOf(registry.KindTopic, d.Name)
	}
	for i := range all.Groups {
		d := &all.Groups[i]
		d.Description, d.Team, d.Runbook = infoOf(registry.KindGroup, d.Name)
	}
}

// planInfo adds the changes to a description, team and runbook to step, and returns the edit that stores them, or nil
// if they do not change.
func planInfo(state *registry.State, step *Step, r *ApplyDefinitions) (*registry.Edit, error) {
	var description, team, runbook *string
	if step.Kind == KindTopic {
		d := &r.Topics[step.Index]
		description, team, runbook = d.Description, d.Team, d.Runbook
	} else {
		d := &r.Groups[step.Index]
		description, team, runbook = d.Description, d.Team, d.Runbook
	}
	kind := InfoKinds[step.Kind]
	stored := state.Info(kind, step.Name)
	next := stored
	if step.Action == ActionCreate { // a description left by a deleted namesake does not carry over
		next = registry.Info{}
	}
	var errs []error
	for _, f := range []struct {
		name          string
		given, stored *string
		check         func(string) error
	}{
		{"description", description, &next.Description, checkDescription},
		{"team", team, &next.Team, CheckTeam},
		{"runbook", runbook, &next.Runbook, checkRunbook},
	} {
		if f.given == nil && r.Mode != ModeReplace {
			continue
		}
		text := ""
		if f.given != nil {
			text = strings.TrimSpace(strings.ReplaceAll(*f.given, "\r\n", "\n"))
		}
		if text == *f.stored {
			continue
		}
		if err := f.check(text); err != nil {
			errs = append(errs, parse.InFieldAs(f.name, err.Error(), fmt.Errorf("invalid %s %.40q: %w", f.name, text, err)))
			continue
		}
		step.Settings = append(step.Settings, SettingChange{Name: f.name, From: *f.stored, To: text})
		*f.stored = text
	}
	if err := parse.Join(errs...); err != nil || next == stored {
		return nil, err
	}
	old, _ := state.Get(kind, step.Name)
	edit := &registry.Edit{Kind: kind, Name: step.Name, IfVersion: &old.Version}
	if next == (registry.Info{}) {
		return edit, nil
	}
	var err error
	edit.Spec, err = json.Marshal(next)
	return edit, err
}

func checkDescription(text string) error {
	return checkLine(strings.NewReplacer("\n", " ", "\t", " ").Replace(text), maxDescription)
}

// CheckTeam returns an error if text cannot be the name of a team.
func CheckTeam(text string) error { return checkLine(text, MaxTeam) }

func checkRunbook(text string) error {
	if text == "" {
		return nil
	}
	if u, err := url.Parse(text); err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" {
		return errors.New("must be a URL that starts with http:// or https://")
	}
	return checkLine(text, maxRunbook)
}

func checkLine(text string, limit int) error {
	if n := utf8.RuneCountInString(text); n > limit {
		return fmt.Errorf("it has %d characters, and the limit is %d", n, limit)
	}
	if strings.ContainsFunc(text, unicode.IsControl) {
		return errors.New("must not contain control characters")
	}
	return nil
}
