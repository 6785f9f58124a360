package config

import (
	"strconv"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/parse"
)

// Duration is a span of time: 72h, 3d, 1d12h, 90 minutes.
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

// Size is a number of bytes: 134217728, 128MiB, 128m. As everywhere, MB is 1,000,000 bytes and MiB 1,048,576; a single
// letter is Java's, the larger one.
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
