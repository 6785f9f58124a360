package idmatch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/diagnostics/catalog"
	"github.com/contrailmq/contrail/tracing/trail"
)

// Section holds the text about business IDs.
const Section catalog.Section = "ids"

// reasons lists the reasons why IDs were not searched. The first two make an empty result unknown. The others are permanent
// properties of a topic or a user, and would make every result unknown.
var reasons = []businessid.State{businessid.Unscanned, businessid.Limited, businessid.Hidden, businessid.Withheld, businessid.Disabled,
	businessid.Unreadable}

// Doubts reports whether a range makes it unknown whether a message has a value that was not found.
func Doubts(r trail.UnindexedRange) bool { return slices.Contains(reasons[:2], r.Reason) }

// Sort orders ranges by their reason, starting with those for which Doubts holds, and then by topic.
func Sort(ranges []trail.UnindexedRange) {
	slices.SortStableFunc(ranges, func(a, b trail.UnindexedRange) int {
		return cmp.Or(cmp.Compare(slices.Index(reasons, a.Reason), slices.Index(reasons, b.Reason)), cmp.Compare(a.Topic, b.Topic))
	})
}

// Relevant returns the ranges that matter for a value that was found in some topics. Those that every search has would only be noise.
func Relevant(ranges []trail.UnindexedRange, foundIn func(topic string) bool) []trail.UnindexedRange {
	return slices.DeleteFunc(ranges, func(r trail.UnindexedRange) bool { return r.Reason != businessid.Unscanned && !foundIn(r.Topic) })
}

const topicsNamed = 3

// Describe returns a sentence for each reason among sorted ranges, and one with the command that scans the first topic for a value.
func Describe(l catalog.Locale, value string, ranges []trail.UnindexedRange) (sentences []string) {
	for _, reason := range reasons {
		var topics []string
		var until int64
		everyTopic := false
		for _, r := range ranges {
			if r.Reason == reason {
				topics, until, everyTopic = append(topics, r.Topic), max(until, r.ToMicros), everyTopic || r.Topic == ""
			}
		}
		if len(topics) == 0 {
			continue
		}
		where := "topics"
		if everyTopic {
			where = "every-topic"
		}
		sentences = append(sentences, Section.Text(l, "unindexed."+string(reason), catalog.Values("where", where, "until", until,
			"topics", strings.Join(topics[:min(len(topics), topicsNamed)], ", "), "more", max(len(topics)-topicsNamed, 0))))
	}
	if command := ScanCommand(value, ranges); command != "" {
		sentences = append(sentences, Section.Text(l, "scan", catalog.Values("command", command)))
	}
	return sentences
}

// ScanCommand returns the command that searches the bodies in the first range that names a topic. It is empty if a scan cannot help.
func ScanCommand(value string, ranges []trail.UnindexedRange) string {
	ranges = slices.DeleteFunc(slices.Clone(ranges), func(r trail.UnindexedRange) bool { return r.Reason == businessid.Hidden })
	if len(ranges) == 0 {
		return ""
	}
	r := ranges[max(0, slices.IndexFunc(ranges, func(r trail.UnindexedRange) bool { return r.Topic != "" }))]
	from := min(r.FromMicros, ranges[0].FromMicros)
	return fmt.Sprintf("contrail message grep --from %s %s %s", time.UnixMicro(from).UTC().Format(time.RFC3339), quote(cmp.Or(r.Topic, "TOPIC")), lastArgument(value))
}

// ExplainCommand returns the command that follows a value in one field, which is empty for the keys.
func ExplainCommand(value, field string) string {
	return fmt.Sprintf("contrail explain --field %s %s", quote(cmp.Or(field, "key")), lastArgument(value))
}

// lastArgument is like quote, and also keeps text from being read as a flag.
func lastArgument(text string) string {
	if strings.HasPrefix(text, "-") {
		return "-- " + quote(text)
	}
	return quote(text)
}

// quote makes text one argument for a shell.
func quote(text string) string {
	isSpecial := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.:/%+@", r)
	}
	if !strings.ContainsFunc(text, isSpecial) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
