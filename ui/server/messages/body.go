package messages

import (
	"cmp"
	"context"
	"encoding/hex"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
	"github.com/contrailmq/contrail/ui/server/audited"
	"github.com/contrailmq/contrail/ui/server/call"
	"github.com/contrailmq/contrail/ui/server/fromlog"
	"github.com/contrailmq/contrail/ui/server/masked"
	"github.com/contrailmq/contrail/ui/server/problem"
)

// maxHexBytes limits the hex dump of a body.
const maxHexBytes = 4 << 10

type copyOfMessage struct {
	call.MessagePath
	Position call.Number `query:"position" doc:"Log position of a specific copy of the message."`
}

// MessageBody returns a message's body and properties for display.
func MessageBody(c *call.Call, in *copyOfMessage) (*api.Body, error) {
	v, err := readableMessage(c, in)
	if err != nil {
		return nil, err
	}
	return new(DisplayBody(v, c.Schemas.Of(v))), nil
}

type rawBody struct {
	copyOfMessage
	Plain string `query:"plain" doc:"Set to 1 to decompress the body."`
}

// MessageRaw returns the body as it is stored, or decompressed with plain=1. It is always a download, so that a
// producer's bytes are never rendered as a page of this origin.
func MessageRaw(c *call.Call, in *rawBody, file *call.Download) error {
	v, err := readableMessage(c, &in.copyOfMessage)
	if err != nil {
		return err
	}
	if masking.StateOf(v) == masking.BodyHidden {
		return masked.MaskedProblem("a masking rule hides this message's body")
	}
	name := strings.Map(func(r rune) rune {
		if r < 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-') {
			return r
		}
		return '_'
	}, fromlog.OffsetID(v))
	body, compression := v.Body(), v.Compression()
	if in.Plain == "1" {
		if plain, note := new(message.Inflater).OriginalBody(v); note == "" {
			body, compression = plain, ""
		}
	}
	return file.Whole(name+"."+cmp.Or(compression, "bin"), body)
}

// readableMessage returns the stored message that the request names, if the user may read it.
func readableMessage(c *call.Call, in *copyOfMessage) (message.View, error) {
	v, err := requestedMessage(c, string(in.ID), in.Position.Or(-1))
	if err == nil {
		audited.AuditRecord(c.Request).Resource = audit.Resource("topic", string(v.Destination()))
		err = c.MayRead(v.Destination())
	}
	return v, err
}

func requestedMessage(c *call.Call, id string, position int64) (message.View, error) {
	ctx, cancel := context.WithTimeout(c.Ctx, api.RequestTimeout)
	defer cancel()
	if position >= 0 {
		if v, ok := c.Store.At(ctx, id, position); ok {
			return v, nil
		}
		return nil, gone(c, id, &trail.Lifecycle{})
	}
	if v, ok := c.Store.Stored(ctx, id, nil); ok { // most messages can be found without the trail
		return v, nil
	}
	ctx, err := c.Acquire(api.RequestTimeout)
	if err != nil {
		return nil, err
	}
	life := recorded(c, ctx, id)
	if v, ok := c.Store.Stored(ctx, id, life.Messages); ok {
		return v, nil
	}
	return nil, gone(c, id, &life)
}

// DisplayBody decodes a message's body. schema may be nil.
func DisplayBody(v message.View, schema *bodies.Schema) api.Body {
	b := api.Body{StoredBytes: v.BodySize(), Properties: map[string]string{}, Masked: masking.StateOf(v)}
	for name, value := range message.PropertyMap(v.Properties()) {
		b.Properties[strings.ToValidUTF8(name, "?")] = strings.ToValidUTF8(value, "?")
		if !message.Reserved[name] && utf8.ValidString(name+value) {
			b.Own = append(b.Own, name)
		}
	}
	slices.Sort(b.Own)
	d := new(bodies.Decoder).Decode(v, schema)
	b.Compression, b.Truncated, b.Bytes = v.Compression(), d.Truncated, len(d.Plain)
	b.Hex = hex.EncodeToString(d.Plain[:min(len(d.Plain), maxHexBytes)])
	b.Kind, b.Text, b.ProtobufType, b.UnknownFields = d.Kind, string(d.Text), d.Type, d.UnknownFields
	b.Encoding = d.Encoding
	b.Error, b.SchemaError = problem.CauseText(d.Err), problem.CauseText(d.SchemaErr)
	return b
}
