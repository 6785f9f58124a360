package service

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/contrailmq/contrail/broker/observe/inspect"
)

// maxDifferenceBytes limits the length of the text that difference returns.
const maxDifferenceBytes = 300

// difference describes the settings that differ between two versions of a topic or group, using
// RocketMQ's field names, for example "readQueueNums 8 (was 4)". It returns "" if there are none.
func difference(old, now any) string {
	before, after := fieldsOf(old), fieldsOf(now)
	names := maps.Clone(before)
	maps.Copy(names, after)
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(names)) {
		if was, is := string(before[name]), string(after[name]); was != is {
			parts = append(parts, fmt.Sprintf("%s %s (was %s)", name, orNone(is), orNone(was)))
		}
	}
	return inspect.Cut(strings.Join(parts, ", "), maxDifferenceBytes)
}

func fieldsOf(v any) map[string]json.RawMessage {
	fields := map[string]json.RawMessage{}
	if b, err := json.Marshal(v); err == nil {
		_ = json.Unmarshal(b, &fields) // cannot fail: a struct encodes as an object
	}
	return fields
}

func orNone(value string) string {
	if value == "" || value == "{}" || value == "null" {
		return "none"
	}
	return value
}
