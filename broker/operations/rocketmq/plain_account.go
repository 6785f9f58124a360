package rocketmq

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/protocol/access"
)

// A PlainAccount is a user of ACL 1.0 (RocketMQ's PlainAccessConfig).
type PlainAccount struct {
	AccessKey, SecretKey, WhiteRemoteAddress string
	Admin                                    bool
	DefaultTopicPerm, DefaultGroupPerm       string
	TopicPerms, GroupPerms                   []string // each as in orders=PUB|SUB
}

const (
	pubSub = access.Pub | access.Sub
	// administer omits Get, which would show the messages of topics that the account may not consume.
	administer = access.Create | access.Update | access.Delete | access.List

	traceTopic       = "Topic:RMQ_SYS_TRACE_TOPIC"
	retryTopics      = "Topic:%RETRY%"
	deadLetterTopics = "Topic:%DLQ%"
)

var (
	plainPerms   = map[string]access.Action{"PUB": access.Pub, "SUB": access.Sub, "PUB|SUB": pubSub, "SUB|PUB": pubSub, "DENY": 0, "": 0}
	resourceName = regexp.MustCompile(`^[\w%|-]+$`)
)

// Rights converts the permissions that RocketMQ grants to the account's signed requests, apart from white addresses. The
// notes describe the entries that are dropped or misleading.
//
// In RocketMQ, an entry for a name replaces the default, whereas Contrail looks for a policy action by action, and keeps
// one policy per resource in each of a user's two lists. So Policies gets an entry's grants, and Defaults gets the
// default together with the actions that an entry takes away from it.
func (a *PlainAccount) Rights(r PlainRules) (u access.User, notes []string) {
	u.Name = a.AccessKey
	hasLists := len(a.TopicPerms)+len(a.GroupPerms) > 0
	if a.Admin && (r.UnlimitedAdmins || !hasLists) {
		u.Super = true // RocketMQ checks no permission of such an account
		return u, nil
	}
	c := &plainConverter{}
	defaults := map[string]access.Action{
		"Topic": c.perm("defaultTopicPerm", a.DefaultTopicPerm),
		"Group": c.perm("defaultGroupPerm", a.DefaultGroupPerm),
	}
	entries := c.entries(a)
	// PUB on a group matters only for a send to its retry topic.
	for _, resource := range slices.Sorted(maps.Keys(entries)) {
		if group, ok := strings.CutPrefix(resource, "Group:"); ok {
			u.Policies = r.appendRetryPolicy(u.Policies, group, entries[resource])
			entries[resource] &= access.Sub
		}
	}
	u.Defaults = r.appendRetryPolicy(u.Defaults, "*", defaults["Group"])
	defaults["Group"] &= access.Sub
	if allowed, listed := entries[traceTopic]; listed && !r.ChecksEverySend {
		entries[traceTopic] = allowed | access.Pub
	} else if !listed && r.ChecksEverySend && defaults["Topic"]&access.Pub == 0 {
		entries[traceTopic] = defaults["Topic"]
	}
	hidesTopic := false
	deadLetters, consumes := defaults["Topic"], defaults["Group"] != 0
	for _, resource := range slices.Sorted(maps.Keys(entries)) {
		kind, _, _ := strings.Cut(resource, ":")
		allowed := entries[resource]
		consumes = consumes || kind == "Group" && allowed != 0
		withheld := defaults[kind] &^ allowed
		if resource == traceTopic {
			withheld |= access.Pub &^ allowed // Contrail allows it unless a policy denies it
		}
		hidesTopic = hidesTopic || kind == "Topic" && withheld&access.Sub != 0
		switch {
		case allowed == 0:
			u.Policies = appendPolicy(u.Policies, resource, pubSub, true)
		case strings.HasPrefix(resource, deadLetterTopics) && withheld != 0:
			u.Policies = appendPolicy(u.Policies, resource, allowed, false)
			deadLetters &^= withheld // a denial in Defaults would lose to the policies below
			c.notef("%s is withheld on all dead-letter topics, because it cannot be withheld on %s alone", withheld, resource)
		default:
			u.Policies = appendPolicy(u.Policies, resource, allowed, false)
			u.Defaults = appendPolicy(u.Defaults, resource, withheld, true)
		}
	}
	// A dead-letter topic is an ordinary topic to RocketMQ, but Contrail opens it to the users that may consume in its group.
	// The denial has a shorter prefix, so that it is another resource and the less specific one.
	u.Policies = appendPolicy(u.Policies, deadLetterTopics+"*", deadLetters, false)
	if consumes {
		u.Policies = appendPolicy(u.Policies, strings.TrimSuffix(deadLetterTopics, "%")+"*", pubSub&^deadLetters, true)
	}
	for _, kind := range []string{"Topic", "Group"} {
		if a.Admin {
			defaults[kind] |= administer
		}
		u.Defaults = appendPolicy(u.Defaults, kind+":*", defaults[kind], false)
	}
	if _, listed := entries[traceTopic]; hidesTopic && !listed {
		c.notef("RMQ_SYS_TRACE_TOPIC and the other system topics with data of all topics cannot be consumed, because some topic is denied")
	}
	if a.Admin && r.assumed {
		c.notef("this is not a super user, because RocketMQ before 5.1.1 applies topicPerms and groupPerms to an admin too. " +
			"Later versions let an admin do everything; for those, pass --from-version when you first import the user")
	} else if a.Admin {
		c.notef("this is not a super user, because this version of RocketMQ applies topicPerms and groupPerms to an admin too")
	}
	return u, c.notes
}

// appendRetryPolicy adds a policy for sends to a group's retry topic, if PUB decides them. Without one, Contrail allows
// them to whoever may consume in the group, as RocketMQ does since 4.9.4.
func (r PlainRules) appendRetryPolicy(to []access.Policy, group string, allowed access.Action) []access.Policy {
	maySend, mayConsume := allowed&access.Pub != 0, allowed&access.Sub != 0
	if !r.ChecksEverySend || maySend == mayConsume {
		return to
	}
	return appendPolicy(to, retryTopics+group, access.Pub, !maySend)
}

func appendPolicy(to []access.Policy, resource string, a access.Action, deny bool) []access.Policy {
	if a == 0 {
		return to
	}
	if deny && a&access.Sub != 0 && strings.HasPrefix(resource, "Topic:%DLQ") {
		a |= access.Get // Sub on the group would allow that too
	}
	return append(to, access.Policy{Resource: resource, Actions: a, Deny: deny})
}

// plainConverter collects the notes about one account.
type plainConverter struct{ notes []string }

func (c *plainConverter) notef(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// javaTrim trims as Java's String.trim does, which keeps no-break and full-width spaces.
func javaTrim(text string) string {
	return strings.TrimFunc(text, func(c rune) bool { return c <= ' ' })
}

// perm parses a permission. A missing or misspelled one denies, as in RocketMQ.
func (c *plainConverter) perm(of, text string) access.Action {
	a, ok := plainPerms[javaTrim(text)]
	if !ok {
		c.notef("%s: %+.20q denies, as in RocketMQ, which knows only PUB, SUB and PUB|SUB", of, text)
	}
	return a
}

// entries returns the actions that the account's lists allow, by resource. As in RocketMQ, a group and its retry topic
// are one resource, and the last entry counts, with topics after groups.
func (c *plainConverter) entries(a *PlainAccount) map[string]access.Action {
	all := map[string]access.Action{}
	add := func(kind string, list []string) {
		for _, entry := range list {
			name, perm, _ := strings.Cut(entry, "=")
			name = javaTrim(name)
			if !resourceName.MatchString(name) {
				c.notef("%s%.60q is left out: RocketMQ has no wildcards, and nothing can have that name", kind, name)
				continue
			}
			resource := kind + name
			if group, ok := strings.CutPrefix(resource, retryTopics); ok && group != "" {
				resource = "Group:" + group
			}
			all[resource] = c.perm(resource, perm)
		}
	}
	add("Group:", a.GroupPerms)
	add("Topic:", a.TopicPerms)
	return all
}
