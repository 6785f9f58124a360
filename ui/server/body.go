package server

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/contrailmq/contrail/broker/state/audit"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/tracing/trail"
	"github.com/contrailmq/contrail/ui/api"
	"github.com/contrailmq/contrail/ui/bodies"
	"github.com/contrailmq/contrail/ui/masking"
)

// maxHexBytes limits the hex dump of a body.
const maxHexBytes = 4 << 10

// messageBody returns a message's body and properties for display.
func (s *messageService) messageBody(c echo.Context) error {
	v, err := s.readableMessage(c)
	if err != nil {
		return err
	}
	return writeJSON(c, displayBody(v, s.store.schemas.Of(v)))
}

// messageRaw returns the body as it is stored, or decompressed with plain=1. It is always a download, so that a
// producer's bytes are never rendered as a page of this origin.
func (s *messageService) messageRaw(c echo.Context) error {
	v, err := s.readableMessage(c)
	if err != nil {
		return err
	}
	if masking.StateOf(v) == masking.BodyHidden {
		return maskedProblem("a masking rule hides this message's body")
	}
	name := strings.Map(func(r rune) rune {
		if r < 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-') {
			return r
		}
		return '_'
	}, offsetID(v))
	body, compression := v.Body(), v.Compression()
	if c.QueryParam("plain") == "1" {
		if plain, note := new(message.Inflater).OriginalBody(v); note == "" {
			body, compression = plain, ""
		}
	}
	h := c.Response().Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Disposition", `attachment; filename="`+name+"."+cmp.Or(compression, "bin")+`"`)
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Length", fmt.Sprint(len(body)))
	c.Response().WriteHeader(http.StatusOK)
	_, err = c.Response().Write(body)
	return err
}

// readableMessage returns the stored message that the request names, if the user may read it.
func (s *messageService) readableMessage(c echo.Context) (message.View, error) {
	v, err := s.requestedMessage(c)
	if err == nil {
		auditRecord(c).Resource = audit.Resource("topic", string(v.Destination()))
		err = s.perms.mayRead(c.Request(), v.Destination())
	}
	return v, err
}

func (s *messageService) requestedMessage(c echo.Context) (message.View, error) {
	id, err := messageID(c)
	if err != nil {
		return nil, err
	}
	p := paramsOf(c)
	position := p.number("position", -1)
	if p.err != nil {
		return nil, p.err
	}
	ctx, cancel := context.WithTimeout(c.Request().Context(), requestTimeout)
	defer cancel()
	if position >= 0 {
		if v, ok := s.store.at(ctx, id, position); ok {
			return v, nil
		}
		return nil, gone(id, &trail.Lifecycle{})
	}
	if v, ok := s.store.stored(ctx, id, nil); ok { // most messages can be found without the trail
		return v, nil
	}
	ctx, done, err := s.slots.acquire(c, requestTimeout)
	if err != nil {
		return nil, err
	}
	defer done()
	life := s.recorded(ctx, id)
	if v, ok := s.store.stored(ctx, id, life.Messages); ok {
		return v, nil
	}
	return nil, gone(id, &life)
}

// displayBody decodes a message's body. schema may be nil.
func displayBody(v message.View, schema *bodies.Schema) api.Body {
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
	b.Error, b.SchemaError = causeText(d.Err), causeText(d.SchemaErr)
	return b
}
