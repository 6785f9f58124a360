package groups

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/diagnostics/findings"
)

// Sentence is an answer, or a part of one. Values are the parts of Text, written for people.
type Sentence struct {
	Code   string            `json:"code"` // "": there is nothing to say
	Text   string            `json:"text"`
	Values map[string]string `json:"values"`
	// Tab of the group's page where the evidence is: queues, members, subscriptions, check; "": there is none
	Tab string `json:"tab,omitempty"`

	finding *findings.Finding // that it quotes, or nil
}

// tabs by the beginnings of codes. A check asks members what they do.
var tabs = []struct{ code, tab string }{
	{"help-nothing", "check"}, {"help-restless", onMembers}, {"help-member", onMembers}, {"help-hot", onQueues},
	{"help-stranded", onQueues},
	{"help-head", onQueues}, {"member-", onMembers}, {"members-hung", onMembers}, {"members-slow", onMembers},
	{"members-fail", onMembers}, {"members-idle", onMembers}, {"topic-", onSubscriptions},
}

var blank = regexp.MustCompile(`\{(\w+)(?::[\w ]+)?\}`)

// say fills the text of a code from name, value pairs. {n:queue} is a number with its noun.
func say(code string, pairs ...string) Sentence {
	s := Sentence{Code: code, Values: map[string]string{}}
	for _, t := range tabs {
		if s.Tab == "" && strings.HasPrefix(code, t.code) {
			s.Tab = t.tab
		}
	}
	for i := 0; i+1 < len(pairs); i += 2 {
		s.Values[pairs[i]] = pairs[i+1]
	}
	s.Text = blank.ReplaceAllStringFunc(texts[code], func(part string) string {
		name, noun, counts := strings.Cut(strings.Trim(part, "{}"), ":")
		value := s.Values[name]
		switch {
		case !counts:
			return value
		case value == "1":
			return "1 " + noun
		}
		return value + " " + noun + "s"
	})
	return s
}

// thin stands between thousands, as on the page.
const thin = "\u202f"

func number(n int64) string {
	digits := strconv.FormatInt(n, 10)
	sign := ""
	if n < 0 {
		sign, digits = "-", digits[1:]
	}
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + thin + digits[i:]
	}
	return sign + digits
}

// rate is a number a second: 0, 0.4, 12.5, 1 204.
func rate(perSecond float64) string {
	switch {
	case perSecond <= 0:
		return "0"
	case perSecond < 0.05:
		return "less than 0.1"
	case perSecond < 100:
		return strings.TrimSuffix(strconv.FormatFloat(perSecond, 'f', 1, 64), ".0")
	}
	return number(int64(math.Round(perSecond)))
}

func percent(part float64) string {
	if part > 0 && part < 0.01 {
		return "less than 1 %"
	}
	if part < 1 {
		part = min(part, 0.99)
	}
	return strconv.Itoa(int(math.Round(100*part))) + " %"
}

// namesMax bounds the names in a sentence.
const namesMax = 3

// names are the first few, and how many more there are.
func names(all []string) string {
	if len(all) <= namesMax+1 {
		return strings.Join(all, ", ")
	}
	return strings.Join(all[:namesMax], ", ") + " +" + strconv.Itoa(len(all)-namesMax)
}
