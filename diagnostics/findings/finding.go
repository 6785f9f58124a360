package findings

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/contrailmq/contrail/diagnostics/catalog"
)

const texts catalog.Section = "findings"

// Codes of findings about consumer groups.
const (
	ConsumerHung      = "consumer-hung"
	GroupHung         = "group-hung"
	MessageBlocks     = "message-blocks-queue"
	QueueStuck        = "queue-stuck" // either a message blocks it or its consumer is hung
	QueueUnread       = "queue-unread"
	ConsumerPausing   = "consumer-pausing"
	ConsumerSlow      = "consumer-slow"
	VersionSlow       = "version-slow"
	RolloutSlow       = "rollout-slow"
	NetworkSlow       = "network-slow"
	GroupSlow         = "group-slow"
	BusiestSlow       = "busiest-slow" // either these consumers or all of them have slowed down
	SharedDependency  = "shared-dependency"
	ConsumerFailing   = "consumer-failing"
	RetryStorm        = "retry-storm"
	AcksTooLate       = "acks-too-late"
	ConsumerRestarts  = "consumer-restarting"
	ConsumerUnlike    = "consumer-unlike"
	NoConsumers       = "no-consumers"
	ConsumersMissing  = "consumers-missing"
	Overloaded        = "overloaded"
	HotQueue          = "hot-queue"
	FallingBehind     = "falling-behind" // the cause is unknown
	BacklogOld        = "backlog-old"    // the cause is unknown
	ConsumingDisabled = "consuming-disabled"
	GroupPaused       = "group-paused"
	PausedTooLong     = "paused-too-long" // retention is about to delete paused messages
	RateLimited       = "rate-limited"
	SubscriptionsVary = "subscriptions-differ"
	SharedClientID    = "client-id-shared"
)

// Codes of findings about producers.
const (
	TrafficStopped = "traffic-stopped"
	TrafficDropped = "traffic-dropped"
	TrafficSurged  = "traffic-surged"
	SizeChanged    = "size-changed"
	NotForwarding  = "not-forwarding"
	QuotaExceeded  = "quota-exceeded"
	Undecided      = "transactions-undecided"
)

// Codes lists the codes of all findings.
var Codes = []string{
	ConsumerHung, GroupHung, MessageBlocks, QueueStuck, QueueUnread, ConsumerPausing, ConsumerSlow, VersionSlow,
	RolloutSlow, NetworkSlow, GroupSlow, BusiestSlow, SharedDependency, ConsumerFailing, RetryStorm, AcksTooLate,
	ConsumerRestarts, ConsumerUnlike, NoConsumers, ConsumersMissing, Overloaded, HotQueue, FallingBehind, BacklogOld,
	ConsumingDisabled, SubscriptionsVary, SharedClientID, TrafficStopped, TrafficDropped, TrafficSurged, SizeChanged,
	NotForwarding, Undecided, GroupPaused, PausedTooLong, RateLimited, QuotaExceeded,
}

// Codes of the next steps that recommend more capacity. They follow only an Overloaded finding.
const (
	AddConsumers = "add-consumers"
	AddQueues    = "add-queues"
)

// A Severity ranks findings. The values are those of alerts.
type Severity string

// Severities.
const (
	Critical Severity = "critical" // messages are not moving
	Major    Severity = "major"    // messages are late or failing
	Warning  Severity = "warning"  // something changed that may be intended
)

// Severities lists all values, the most severe first.
var Severities = []Severity{Critical, Major, Warning}

// A Finding is one problem.
type Finding struct {
	// ID is the same on every node. It changes only if the finding's code or groups do.
	ID string `json:"id"`
	// Code identifies the kind of problem.
	Code string `json:"code"`
	// Severity is critical, major or warning.
	Severity Severity `json:"severity"`
	// Groups lists the affected consumer groups.
	Groups []string `json:"groups"`
	// Topics lists the affected topics.
	Topics    []string `json:"topics"`
	Consumers []string `json:"consumers"` // the client IDs of the consumers at fault, at most 100
	// Values holds the fields that the texts are rendered from. Durations are in microseconds, and rates per second.
	Values map[string]string `json:"values"`

	SinceMicros int64 `json:"sinceMicros"` // when the change started; 0 if that is unknown
	// DetectedMicros is when the problem was first detected.
	DetectedMicros int64 `json:"detectedMicros"`
	UntilMicros    int64 `json:"untilMicros"` // 0 while it lasts
	// Stale reports that signals are missing, so the finding shows the last known state.
	Stale   bool  `json:"stale"`
	Backlog int64 `json:"backlog"` // total backlog of the affected groups at the last evaluation

	// Title states the problem in one sentence.
	Title string `json:"title"`
	// Evidence lists the observations that support it.
	Evidence []Statement `json:"evidence"`
	// Next is the first thing to do.
	Next Statement `json:"next"`

	subject string // distinguishes findings with the same code, groups and topics
	// unproven marks a stall without a baseline, which is normal for applications that commit offsets rarely.
	unproven bool
}

// A Statement is a sentence of a finding, with the console page that shows more.
type Statement struct {
	// Code identifies the statement.
	Code string `json:"code"`
	// Text is the rendered sentence.
	Text string `json:"text"`
	// Page is the path of the console page with the details, if any.
	Page string `json:"page"`
}

// maxNamed limits the consumers and groups that one finding lists.
const maxNamed = 100

// Localize implements catalog.Localizer.
func (f *Finding) Localize(l catalog.Locale) {
	f.Title = texts.Text(l, f.Code, f.Values)
	f.Evidence = slices.Clone(f.Evidence)
	for i := range f.Evidence {
		f.Evidence[i].Text = texts.Text(l, f.Evidence[i].Code, f.Values)
	}
	f.Next.Text = texts.Text(l, f.Next.Code, f.Values)
}

// HideTag removes the tag from a finding. It is used if the user may not read the topic.
func (f *Finding) HideTag() {
	if _, ok := f.Values["tag"]; !ok {
		return
	}
	f.Values = maps.Clone(f.Values)
	f.Values["tag"] = "…"
	f.Evidence = slices.Clone(f.Evidence)
	for i := range f.Evidence {
		f.Evidence[i].Page, _, _ = strings.Cut(f.Evidence[i].Page, "&tag=")
	}
	f.Localize(catalog.Locale{})
}

func newFinding(code string, severity Severity, since int64) *Finding {
	return &Finding{Code: code, Severity: severity, SinceMicros: since, Values: map[string]string{}}
}

// set adds values from pairs of a name and a value.
func (f *Finding) set(pairs ...any) *Finding {
	maps.Copy(f.Values, catalog.Values(pairs...))
	return f
}

// addEvidence appends the catalog sentence with the given code to the evidence, with a link to page. pairs holds the
// names and values that the sentence needs.
func (f *Finding) addEvidence(code, page string, pairs ...any) *Finding {
	f.Evidence = append(f.Evidence, Statement{Code: code, Page: page})
	return f.set(pairs...)
}

// setNext sets the next step to the catalog sentence with the given code, with a link to page.
func (f *Finding) setNext(code, page string) *Finding {
	f.Next = Statement{Code: code, Page: page}
	return f
}

// identify derives the ID from the code, the groups and the subject, and also from the topics if there are no groups.
func (f *Finding) identify() {
	h := fnv.New64a()
	fmt.Fprint(h, f.Groups, f.subject)
	if len(f.Groups) == 0 {
		fmt.Fprint(h, f.Topics)
	}
	f.ID = fmt.Sprintf("%s-%012x", f.Code, h.Sum64()>>16)
}

// rank sorts findings by severity. Among equals, the one with the most groups comes first, then the one with the
// largest backlog, then the oldest.
func rank(all []Finding) {
	slices.SortFunc(all, func(a, b Finding) int {
		return cmp.Or(slices.Index(Severities, a.Severity)-slices.Index(Severities, b.Severity),
			max(len(b.Groups), 1)-max(len(a.Groups), 1), cmp.Compare(b.Backlog, a.Backlog),
			cmp.Compare(a.SinceMicros, b.SinceMicros), cmp.Compare(a.ID, b.ID))
	})
}

// list joins up to four names with commas. If there are more, it shows the first three and the number of the others.
func list(names []string) string {
	const shown = 3
	if len(names) <= shown+1 {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s (+%d)", strings.Join(names[:shown], ", "), len(names)-shown)
}

func duration(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// Tabs of a group's page in the console.
const (
	membersTab       = "members"
	queuesTab        = "queues"
	subscriptionsTab = "subscriptions"
	checkTab         = "check"
)

func groupPage(group, tab string) string { return "/groups/" + url.PathEscape(group) + "?tab=" + tab }
func topicPage(topic string) string      { return "/topics/" + url.PathEscape(topic) }

// page returns a console path with query parameters from pairs of a name and a value.
func page(path string, pairs ...string) string {
	for i, separator := 0, "?"; i+1 < len(pairs); i, separator = i+2, "&" {
		path += separator + pairs[i] + "=" + url.QueryEscape(pairs[i+1])
	}
	return path
}
