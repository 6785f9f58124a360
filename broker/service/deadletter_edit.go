package service

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/contrailmq/contrail/broker/observe/inspect"
	"github.com/contrailmq/contrail/broker/service/core"
	"github.com/contrailmq/contrail/broker/state/message"
)

// maxChangeSummaryBytes limits the summary of changes that is stored in a resent copy.
const maxChangeSummaryBytes = 256

// applyChange applies c to d, the copy of dead letter v, and returns a readable list of what changed.
func (s *DeadLetters) applyChange(d *message.Draft, v message.View, c *inspect.LetterChange) (what string,
	rejection *core.Error) {
	var names []string
	limit := max(message.MaxProperties-len(d.More)-1, producerBytes(d.Properties)) // a copy may be longer, but must not grow
	if c.NewBody {
		switch n, limit := len(c.Body), s.store.Opts.MaxMessage; {
		case n == 0:
			return "", illegalChange("the new body is empty")
		case n > limit:
			return "", illegalChange("the new body has %d bytes, the limit is %d (log.maxMessageBytes)", n, limit)
		}
		var f message.Inflater
		plain, cut, err := f.Decompress(v, len(c.Body)+1)
		if err != nil || cut || !bytes.Equal(plain, c.Body) {
			names = append(names, "body")
			d.Body, d.SysFlag = c.Body, d.SysFlag&^(message.FlagCompressed|message.FlagCompressionMask)
		}
	}
	set := func(name, called, value string, present bool) {
		old := message.Property(d.Properties, name)
		if present == (old != nil) && string(old) == value {
			return
		}
		names = append(names, called)
		d.Properties = message.Without(d.Properties, name)
		if present {
			d.Properties = message.AppendProperty(d.Properties, name, value)
		}
	}
	for _, own := range []struct {
		name, called string
		value        *string
	}{{message.PropTags, "tag", c.Tags}, {message.PropKeys, "keys", c.Keys}} {
		if own.value == nil {
			continue
		}
		if strings.ContainsFunc(*own.value, unicode.IsControl) {
			return "", illegalChange("%s %.100q must not contain control characters", own.called, *own.value)
		}
		set(own.name, own.called, *own.value, *own.value != "")
	}
	for _, name := range slices.Concat(slices.Sorted(maps.Keys(c.Properties)), c.Remove) {
		value, present := c.Properties[name]
		switch {
		case name == "" || strings.ContainsFunc(name+value, unicode.IsControl):
			return "", illegalChange("invalid property %.100q: the name must not be empty, and neither name nor value may contain control characters",
				name)
		case message.Reserved[name]:
			return "", illegalChange("property %s is reserved for the broker and the client library", name)
		}
		set(name, name, value, present)
	}
	if len(names) == 0 {
		return "", illegalChange("the requested changes match the dead letter as it is")
	}
	what = strings.Join(names, ", ")
	if _, ambiguous := message.ReplayOf(what); ambiguous {
		what = "property " + what
	}
	if len(what) > maxChangeSummaryBytes {
		what = strings.ToValidUTF8(what[:maxChangeSummaryBytes], "") + "…"
	}
	if n := producerBytes(d.Properties); n > limit {
		return "", illegalChange("the properties have %d bytes, the limit is %d", n, limit)
	}
	d.Properties = message.AppendProperty(d.Properties, message.PropResentChange, what)
	return what, nil
}

// producerBytes returns the size of the properties that a producer would send. Those that retries and the resend have added do
// not count toward the limit.
func producerBytes(run []byte) (n int) {
	for {
		name, _, rest, ok := message.NextProperty(run)
		if !ok {
			return n
		}
		if name := string(name); !message.Reserved[name] || name == message.PropTags || name == message.PropKeys || name == message.PropUniqKey {
			n += len(run) - len(rest)
		}
		run = rest
	}
}

func illegalChange(format string, args ...any) *core.Error {
	return core.Reject(core.CodeMessageIllegal, "dead letter not resent: "+format, args...)
}
