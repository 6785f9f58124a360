package groups

import (
	"maps"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/diagnostics/findings"
)

// Section holds the templates of this package's sentences.
const Section catalog.Section = "groups"

// A Sentence is one statement about a consumer group.
type Sentence struct {
	// Code identifies the statement. It is empty if there is nothing to say.
	Code string `json:"code"`
	// Text is the rendered sentence.
	Text string `json:"text"`
	// Fields holds the values that Text is rendered from. Durations are in microseconds, rates are per second and
	// shares are between 0 and 1. It is empty in reports that an earlier version stored.
	Fields map[string]string `json:"fields"`
	// Values holds the same values, formatted in English.
	Values map[string]string `json:"values"`
	// Finding is the code of the finding that this sentence quotes, if any.
	Finding string `json:"finding,omitempty"`
	// Tab is the tab of the group's page that has the evidence, if any: queues, members, subscriptions or check.
	Tab string `json:"tab,omitempty"`
}

// tabs maps prefixes of codes to Sentence.Tab.
var tabs = map[string]string{"help-hot": onQueues, "help-stranded": onQueues, "member-": onMembers,
	"members-idle": onMembers, "members-alike": onMembers, "members-unsure": onMembers, "topic-": onSubscriptions}

// newSentence renders a sentence. The pairs are those of catalog.Values.
func newSentence(code string, pairs ...any) Sentence {
	s := Sentence{Code: code, Fields: catalog.Values(pairs...)}
	for prefix, tab := range tabs {
		if strings.HasPrefix(code, prefix) {
			s.Tab = tab
		}
	}
	s.Values = Section.Formatted(code, s.Fields)
	s.Localize(catalog.Locale{})
	return s
}

// Codes of sentences that quote a finding's title and its next step.
const (
	findingTitle = "finding"
	findingNext  = "finding-next"
)

// nextField is the field that holds the code of a quoted next step.
const nextField = "next"

func quote(code string, f *findings.Finding) Sentence {
	s := Sentence{Code: code, Finding: f.Code, Tab: onMembers, Fields: map[string]string{}}
	maps.Copy(s.Fields, f.Values)
	delete(s.Fields, "tag") // some users may not see the tag, and a group's titles do not need it
	delete(s.Fields, findings.Content)
	template := f.Values["title"]
	if code == findingNext {
		s.Fields[nextField], template = f.Next.Code, f.Next.Code
	}
	s.Values = findings.Texts.Formatted(template, s.Fields)
	s.Localize(catalog.Locale{})
	return s
}

// Localize implements catalog.Localizer. A stored sentence whose code no longer exists keeps its English text.
func (s *Sentence) Localize(snap catalog.Locale) {
	fields := s.Fields
	if len(fields) == 0 {
		fields = s.Values // the catalog inserts formatted values unchanged
	}
	switch {
	case s.Finding != "":
		f := findings.Finding{Code: s.Finding, Values: fields, Next: findings.Statement{Code: fields[nextField]}}
		f.Localize(snap)
		if s.Code != findingNext {
			s.Text = f.Title
		} else if fields["title"] != "" { // earlier releases had other next steps
			s.Text = f.Next.Text
		}
	case Section.Has(s.Code):
		s.Text = Section.Text(snap, s.Code, fields)
	}
}

// RestatesOffline reports whether the sentence adds nothing to the check's item that no consumer is online.
func (s *Sentence) RestatesOffline() bool { return s.Code == membersNone || s.Code == helpNoConsumer }

const (
	membersNone    = "members-none"
	helpNoConsumer = "help-no-consumer"
)
