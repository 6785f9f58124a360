package message

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// This file adapts stored messages to the remoting client that gets them. The log keeps them as they are.

// PropOmitted tells a client how many of the sender's properties its copy lacks, followed by their names as far as those fit.
const PropOmitted = "CONTRAIL_OMITTED_PROPERTIES"

const maxOmittedBytes = 200 // of the value of PropOmitted

// dispensable lists the properties that the broker and the client libraries add, and that consumers work without. The least useful
// come first.
var dispensable = []string{PropRealTopic, PropRealQueueID, PropTimerOutMillis, PropTimerRolls, PropTxnClient, PropWait, PropDelay,
	"MIN_OFFSET", "MAX_OFFSET", "CONSUME_START_TIME", PropReconsumeTime, PropMaxReconsume, "1ST_POP_TIME", "ORIGIN_GROUP",
	PropResentChange, PropResentBy, PropResentFrom, PropCluster, PropMsgRegion, PropTraceOn, PropOriginMsgID, PropDeadReason}

// Decodable returns a copy of a sequence of messages in which none has more than MaxProperties bytes of properties. It returns
// nil, without allocating, if that is true of run itself.
func Decodable(run []byte) []byte {
	for rest := run; len(rest) > MaxProperties; {
		var v View
		if v, rest = First(rest); len(v) > MaxProperties && len(v.Properties()) > MaxProperties {
			return rewrite(run, shorten)
		}
	}
	return nil
}

// shorten removes as little as it can until the properties fit.
func shorten(d *Draft) {
	fits := func() bool { return len(d.Properties) <= MaxProperties }
	for _, name := range dispensable {
		if fits() {
			return
		}
		d.Properties = Without(d.Properties, name)
	}
	if fits() {
		return
	}
	// A client replaces the name of its retry topic with this property. It accepts a retry for which that has been done.
	if origin := Property(d.Properties, PropRetryTopic); len(origin) > 0 && len(origin) <= maxTopicBytes && bytes.HasPrefix(d.Topic, []byte(RetryPrefix)) {
		d.Topic = origin
	}
	if d.Properties = Without(d.Properties, PropRetryTopic); !fits() {
		d.Properties = withoutLargest(d.Properties)
	}
}

const maxTopicBytes = 255

// withoutLargest makes properties fit by replacing the largest with PropOmitted. It keeps those that a client needs
// to select and to acknowledge the message.
func withoutLargest(run []byte) []byte {
	type property struct {
		name string
		size int
		rank int // the lowest is kept first
	}
	var all []property
	values := PropertyMap(run)
	for name, value := range values {
		p := property{name: name, size: len(name) + len(value) + 2}
		if isNeeded := Reserved[name] && p.size <= maxNeededBytes; !isNeeded {
			p.rank = p.size
		}
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b property) int { return cmp.Or(a.rank-b.rank, strings.Compare(a.name, b.name)) })
	var omitted []string
	var kept []byte
	for _, p := range all {
		if len(kept)+p.size > MaxProperties-len(PropOmitted)-maxOmittedBytes-2 || p.name == PropOmitted {
			omitted = append(omitted, p.name)
			continue
		}
		kept = AppendProperty(kept, p.name, values[p.name])
	}
	list := strconv.Itoa(len(omitted)) + ": " + strings.Join(omitted, " ")
	return AppendProperty(kept, PropOmitted, strings.ToValidUTF8(list[:min(len(list), maxOmittedBytes)], ""))
}

// maxNeededBytes is the size up to which a system property is kept before any other.
const maxNeededBytes = 512

// WithStoreHost returns a copy of a sequence of messages that names another broker address.
func WithStoreHost(run []byte, host netip.AddrPort) []byte {
	return rewrite(run, func(d *Draft) { d.StoreHost = host })
}

func rewrite(run []byte, change func(*Draft)) []byte {
	out := make([]byte, 0, len(run))
	for len(run) > 0 {
		var v View
		v, run = First(run)
		d, at := DraftOf(v), len(out)
		change(&d)
		out = Append(out, &d)
		Place(out[at:], v.QueueID(), v.QueueOffset(), v.Position(), v.StoreTime())
		copy(out[at+offBodyCRC:at+offQueueID], v[offBodyCRC:]) // a damaged body must not get a valid checksum
	}
	return out
}
