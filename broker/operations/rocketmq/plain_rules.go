package rocketmq

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
)

// PlainRules holds the rules of ACL 1.0 that differ between RocketMQ's versions. The zero value has those of 4.9.4 to
// 5.1.0. test/migrate compares them with real brokers.
type PlainRules struct {
	ChecksEverySend bool // before 4.9.4, sending to the trace topic or a retry topic needs PUB
	UnlimitedAdmins bool // since 5.1.1, topicPerms and groupPerms do not apply to an admin

	oneFile bool // before 4.9.3, conf/acl is not read, and the last entry of an accessKey always counts
	typed   bool // since 5.1.1, keys must be spelled exactly, and a secret that looks like a number keeps its digits
	assumed bool // the version is unknown
}

var versionNumber = regexp.MustCompile(`^[vV]?(\d{1,3})[._](\d{1,3})[._](\d{1,3})$`)

// PlainRulesOf returns the rules of a version such as 5.3.1. Without a version, it returns those of 4.9.8.
func PlainRulesOf(version string) (PlainRules, error) {
	if version == "" {
		return PlainRules{assumed: true}, nil
	}
	m := versionNumber.FindStringSubmatch(version)
	if m == nil {
		return PlainRules{}, fmt.Errorf("invalid version %.40q: must have three numbers, such as 5.3.1", version)
	}
	numbers := make([]int, 3)
	for i := range numbers {
		numbers[i], _ = strconv.Atoi(m[i+1]) // the pattern allows only digits
	}
	before := func(release ...int) bool { return slices.Compare(numbers, release) < 0 }
	if before(4, 4, 0) || !before(5, 3, 3) {
		return PlainRules{}, fmt.Errorf("only RocketMQ 4.4.0 to 5.3.2 reads %s; import the users of a later version with --from", PlainACLName)
	}
	return PlainRules{oneFile: before(4, 9, 3), ChecksEverySend: before(4, 9, 4), UnlimitedAdmins: !before(5, 1, 1), typed: !before(5, 1, 1)}, nil
}
