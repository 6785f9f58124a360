package rocketmq

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// brokerSettings are the RocketMQ broker settings that affect how messages are handled.
var brokerSettings = []string{"messageDelayLevel", "maxMessageSize", "fileReservedTime", "transactionTimeOut",
	"transactionCheckInterval", "transactionCheckMax", "autoCreateTopicEnable", "autoCreateSubscriptionGroup",
	"priorityOrderAsc", "popFromRetryProbabilityForPriority", "useSeparateRetryQueue"}

// DifferentSettings returns those of brokerSettings that two brokers both have, with different values.
func DifferentSettings(a, b map[string]string) (names []string) {
	for _, name := range brokerSettings {
		if a[name] != "" && b[name] != "" && a[name] != b[name] && !(name == "messageDelayLevel" && sameDelays(a[name], b[name])) {
			names = append(names, name)
		}
	}
	return names
}

// ParseProperties parses key=value lines.
func ParseProperties(b []byte) map[string]string {
	all := map[string]string{}
	for line := range strings.Lines(string(b)) {
		if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
			all[strings.TrimSpace(key)] = strings.Join(strings.Fields(value), " ")
		}
	}
	return all
}

// ParseDelayLevels parses the setting messageDelayLevel.
func ParseDelayLevels(text string) (delays []time.Duration, err error) {
	units := map[string]time.Duration{"s": time.Second, "m": time.Minute, "h": time.Hour, "d": 24 * time.Hour}
	for level := range strings.SplitSeq(text, " ") {
		digits := strings.TrimRight(level, "smhd")
		n, err := strconv.Atoi(digits)
		if err != nil || units[level[len(digits):]] == 0 {
			return nil, fmt.Errorf("cannot parse messageDelayLevel %q", text)
		}
		delays = append(delays, time.Duration(n)*units[level[len(digits):]])
	}
	return delays, nil
}

// sameDelays reports whether two values of messageDelayLevel give every level the same delay. A level beyond the last one
// has the delay of the last.
func sameDelays(a, b string) bool {
	x, errX := ParseDelayLevels(a)
	y, errY := ParseDelayLevels(b)
	if errX != nil || errY != nil {
		return false
	}
	for i := range max(len(x), len(y)) {
		if x[min(i, len(x)-1)] != y[min(i, len(y)-1)] {
			return false
		}
	}
	return true
}
