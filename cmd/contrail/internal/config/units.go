package config

import (
	"strconv"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/parse"
)

// A Duration is a length of time, written as 72h, 3d, 1d12h or 90 minutes.
type Duration time.Duration

// UnmarshalYAML implements yaml.Unmarshaler.
func (d *Duration) UnmarshalYAML(n *yaml.Node) error {
	v, err := parse.Duration(n.Value)
	*d = Duration(v)
	return err
}

func (d Duration) String() string {
	v := time.Duration(d)
	if v != 0 && v%time.Hour == 0 {
		return strconv.Itoa(int(v/time.Hour)) + "h"
	}
	return v.String()
}

// A Size is a number of bytes, written as 134217728, 128MiB or 128m. MB is 1,000,000 bytes and MiB is 1,048,576. As in
// Java, a single letter means the binary unit.
type Size int64

// UnmarshalYAML implements yaml.Unmarshaler.
func (s *Size) UnmarshalYAML(n *yaml.Node) error {
	v, err := parse.Size(n.Value)
	*s = Size(v)
	return err
}

func (s Size) String() string {
	for _, u := range []struct {
		name  string
		bytes Size
	}{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}} {
		if s != 0 && s%u.bytes == 0 {
			return strconv.FormatInt(int64(s/u.bytes), 10) + u.name
		}
	}
	return strconv.FormatInt(int64(s), 10)
}
