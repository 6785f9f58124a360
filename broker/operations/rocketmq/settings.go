package rocketmq

import "strings"

// brokerSettings are the RocketMQ broker settings that affect how messages are handled.
var brokerSettings = []string{"messageDelayLevel", "maxMessageSize", "fileReservedTime", "transactionTimeOut",
	"transactionCheckInterval", "transactionCheckMax", "autoCreateTopicEnable", "autoCreateSubscriptionGroup",
	"priorityOrderAsc", "popFromRetryProbabilityForPriority", "useSeparateRetryQueue"}

// DifferentSettings returns those of brokerSettings that two brokers both have, with different values.
func DifferentSettings(a, b map[string]string) (names []string) {
	for _, name := range brokerSettings {
		if a[name] != "" && b[name] != "" && a[name] != b[name] {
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
