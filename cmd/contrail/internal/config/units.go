package config

import (
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/contrailmq/contrail/broker/base/format"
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

func (d Duration) String() string { return format.ExactDuration(time.Duration(d)) }

// A Size is a number of bytes, written as 134217728, 128MiB or 128m. MB is 1,000,000 bytes and MiB is 1,048,576. As in
// Java, a single letter means the binary unit.
type Size int64

// UnmarshalYAML implements yaml.Unmarshaler.
func (s *Size) UnmarshalYAML(n *yaml.Node) error {
	v, err := parse.Size(n.Value)
	*s = Size(v)
	return err
}

func (s Size) String() string { return format.ExactBytes(int64(s)) }
