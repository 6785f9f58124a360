package policy

import (
	"encoding/json"
	"strings"
)

// byIDMark precedes the key prefix of a stored rule that follows business IDs. A release that does not know the fields would compare
// the keys instead, and alert if they are random. No key has a space, so with the mark it reports that it has no data.
const byIDMark = "by id:"

// FollowsIDs reports whether the rule compares business IDs.
func (r *Rule) FollowsIDs() bool { return r.IDField+r.OtherIDField != "" }

// Stored returns the rule in the form in which the registry stores it.
func (r Rule) Stored() Rule {
	if r.FollowsIDs() {
		r.KeyPrefix = byIDMark + r.KeyPrefix
	}
	return r
}

// DecodeRule parses the JSON of a stored rule.
func DecodeRule(spec []byte) (r Rule, err error) {
	err = json.Unmarshal(spec, &r)
	if r.FollowsIDs() {
		r.KeyPrefix = strings.TrimPrefix(r.KeyPrefix, byIDMark)
	}
	return r, err
}
