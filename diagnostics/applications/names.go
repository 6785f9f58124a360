package applications

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The sources of an application's name.
const (
	ByOperator  = "declared"
	ByService   = "service"
	ByWorkload  = "workload"
	ByProducer  = "producer-group"
	ByGroups    = "consumer-groups"
	ByTopic     = "topic"
	ByProcessID = "process"
)

// builtIn matches the groups of client libraries and administrative tools.
var builtIn = regexp.MustCompile(`^(CLIENT_INNER_PRODUCER|_INNER_TRACE_PRODUCER.*|TOOLS_CONSUMER.*|admin_ext_group.*|` +
	`FILTERSRV_CONSUMER|__MONITOR_CONSUMER|SELF_TEST_[PC]_GROUP|CID_ONS-HTTP-PROXY|CID_ONSAPI_.*|CID_RMQ_SYS_.*|` +
	`ReSendMsgById|PID_CLOUD_TRACE.*)$`)

// isOwn reports whether a group belongs to an application.
func isOwn(group string) bool { return group != "" && !builtIn.MatchString(group) }

// placeholder matches the stems of the producer groups that libraries and tutorials suggest, which strangers share.
var placeholder = regexp.MustCompile(`(?i)^(|default|my|test|demo|example|rocketmq|anonymous|please_rename_unique_group_name.*|ProducerGroupName)$`)

// isDistinctive reports whether a producer group says something about its application.
func isDistinctive(group string) bool { return isOwn(group) && !placeholder.MatchString(stem(group)) }

const (
	roleWords  = `(?:gid|pid|cid|pg|cg|p|c|group|producer|consumer|sender|listener|pub|sub|in|out)`
	separators = `-_.|%*`
)

var (
	roles      = regexp.MustCompile(`(?i)^(?:` + roleWords + `(?:[-_.]+|$))+|(?:[-_.]+` + roleWords + `)+$`)
	camelRoles = regexp.MustCompile(`(?:Producer|Consumer|Group|Listener)+$`)
	sends      = regexp.MustCompile(`(?i)producer|sender|pub`)
	receives   = regexp.MustCompile(`(?i)consumer|listener|sub`)
)

// stem returns a group's name without the words for its role at either end: billing for GID_billing_consumer.
func stem(group string) string {
	group = strings.Trim(group, separators)
	return strings.Trim(camelRoles.ReplaceAllString(roles.ReplaceAllString(group, ""), ""), separators)
}

// areEndsOfTopic reports whether two groups with one stem are named like order_producer and order_consumer. Such a stem is
// usually a topic between two applications.
func areEndsOfTopic(producer, consumer string) bool {
	return sends.MatchString(strings.Replace(producer, stem(producer), "", 1)) &&
		receives.MatchString(strings.Replace(consumer, stem(consumer), "", 1))
}

// startsWithWords reports whether name is prefix, or continues it with another word.
func startsWithWords(name, prefix string) bool {
	rest, ok := strings.CutPrefix(strings.ToLower(name), strings.ToLower(prefix))
	return ok && prefix != "" && (rest == "" || strings.ContainsAny(rest[:1], separators))
}

// namesGroups reports whether one of the consumer groups is named after a producer group.
func namesGroups(producer string, groups []string) bool {
	prefix := stem(producer)
	return slices.ContainsFunc(groups, func(g string) bool { return startsWithWords(stem(g), prefix) })
}

// generated matches the part of a group's name that differs for each instance: a UUID, an IP address or a timestamp.
var generated = regexp.MustCompile(`[0-9a-f]{8}(?:-?[0-9a-f]{4}){3}-?[0-9a-f]{12}|\d{1,3}(?:[-_.]\d{1,3}){3}|\d{10,}`)

// generalize replaces the generated parts of names by *.
func generalize(names []string) []string {
	var all []string
	for _, name := range names {
		if strings.ContainsAny(name, "0123456789") {
			name = generated.ReplaceAllString(name, "*")
		}
		all = append(all, name)
	}
	return union(all, nil)
}

func isLiteral(name string) bool { return !strings.Contains(name, "*") }

var (
	podSuffix    = regexp.MustCompile(`-[bcdf-hj-np-tv-z2-9]{6,10}-[bcdf-hj-np-tv-z2-9]{5}$`)
	hostNumbers  = regexp.MustCompile(`^[0-9a-f]{12}$|\d+`) // Docker's host names are random
	wordBoundary = regexp.MustCompile(`[-_.|%*]+[^-_.|%*]*$`)
)

// workloadOf returns the Kubernetes deployment whose pod has the given host name, or "".
func workloadOf(host string) string {
	if at := podSuffix.FindStringIndex(host); at != nil {
		return host[:at[0]]
	}
	return ""
}

// commonWords returns the leading words that the stems of all groups share.
func commonWords(groups []string) string {
	prefix := stem(groups[0])
	for _, g := range groups[1:] {
		for g = stem(g); prefix != "" && !startsWithWords(g, prefix); {
			at := wordBoundary.FindStringIndex(prefix)
			if at == nil {
				return ""
			}
			prefix = prefix[:at[0]]
		}
	}
	return stem(prefix)
}

type proposal struct{ name, source string }

// proposeNames returns possible names of a new application, best first. own are its producer groups that no other application
// has, and isSharedPrefix reports whether the groups of other applications start with a prefix too.
func proposeNames(p *part, own []string, isSharedPrefix func(string) bool) (all []proposal) {
	add := func(name, source string) {
		if name = strings.Trim(strings.ReplaceAll(name, "*", ""), separators); name != "" {
			all = append(all, proposal{name, source})
		}
	}
	add(p.Workload, ByWorkload)
	for _, producer := range own {
		if namesGroups(producer, p.Groups) {
			add(stem(producer), ByProducer)
		}
	}
	switch {
	case len(p.Groups) == 1:
		add(stem(p.Groups[0]), ByGroups)
	case len(p.Groups) > 1:
		if prefix := commonWords(p.Groups); prefix != "" && !isSharedPrefix(prefix) {
			add(prefix, ByGroups)
		}
	}
	for _, producer := range own {
		if len(p.Groups) == 0 && sends.MatchString(producer) { // order_producer must leave "order" to order_consumer
			add(strings.TrimPrefix(producer, "PID_"), ByProducer)
		}
		add(stem(producer), ByProducer)
	}
	switch first := &p.instances[0]; {
	case len(p.Groups) > 1:
		add(fmt.Sprintf("%s+%d", p.Groups[0], len(p.Groups)-1), ByGroups)
	case len(p.Groups) == 1:
		add(p.Groups[0], ByGroups)
	case len(p.Producers) > 0:
		add(p.Producers[0], ByProducer)
	case len(first.topics) > 0:
		add(first.topics[0]+"-producer", ByTopic)
	}
	if len(all) == 0 {
		all = append(all, proposal{p.instances[0].ID, ByProcessID})
	}
	return all
}

// maxInferredName leaves room for a number within the registry's limit.
const maxInferredName = 200

// chooseName returns the first proposal that is not taken, or else the best one with a number.
func chooseName(proposals []proposal, taken func(string) bool) proposal {
	for i := range proposals {
		p := &proposals[i]
		p.name = strings.ToValidUTF8(strings.ReplaceAll(p.name[:min(len(p.name), maxInferredName)], "/", "-"), "?")
		if !taken(p.name) {
			return *p
		}
	}
	for n := 2; ; n++ {
		if name := fmt.Sprintf("%s-%d", proposals[0].name, n); !taken(name) {
			return proposal{name, proposals[0].source}
		}
	}
}

// A stemList holds the lower-case stems of all consumer groups in order, so that those with one prefix are adjacent.
type stemList []stemOfPart

type stemOfPart struct {
	stem string
	part *part
}

func newStemList(x index) (l stemList) {
	for k, parts := range x {
		if k.kind == ByGroups && len(parts) == 1 {
			l = append(l, stemOfPart{strings.ToLower(stem(k.name)), parts[0]})
		}
	}
	slices.SortFunc(l, func(a, b stemOfPart) int { return strings.Compare(a.stem, b.stem) })
	return l
}

// othersStartWith reports whether a group of a part other than p starts with the words of prefix.
func (l stemList) othersStartWith(prefix string, p *part) bool {
	prefix = strings.ToLower(prefix)
	i, _ := slices.BinarySearchFunc(l, prefix, func(s stemOfPart, prefix string) int { return strings.Compare(s.stem, prefix) })
	for ; i < len(l) && strings.HasPrefix(l[i].stem, prefix); i++ {
		if l[i].part != p && startsWithWords(l[i].stem, prefix) {
			return true
		}
	}
	return false
}
