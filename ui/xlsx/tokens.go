package xlsx

import (
	"encoding/xml"
	"fmt"
	"io"
)

// Limits on the XML in a workbook. Decoding can take many times the size of the XML, so a limit on that is not enough.
const (
	maxElements   = 4 << 20 // in all parts together
	maxDepth      = 64
	maxTokenBytes = 1 << 20 // of one tag or text
)

// limitedTokens reads the XML tokens of one part, and charges them to the limits of its workbook.
type limitedTokens struct {
	r     *reader
	in    *io.LimitedReader
	raw   *xml.Decoder // reads from in
	depth int
}

// Token implements xml.TokenReader.
func (l *limitedTokens) Token() (xml.Token, error) {
	allowed := min(l.r.budget, maxTokenBytes)
	l.in.N = allowed
	token, err := l.raw.RawToken()
	l.r.budget -= allowed - l.in.N
	switch token.(type) {
	case xml.StartElement:
		l.depth++
		l.r.elements++
	case xml.EndElement:
		l.depth--
	}
	switch {
	case l.r.budget == 0:
		return nil, fmt.Errorf("the workbook exceeds %d MiB after decompression", maxReadBytes>>20)
	case l.in.N == 0:
		return nil, fmt.Errorf("an XML tag or text exceeds %d MiB", maxTokenBytes>>20)
	case l.depth > maxDepth:
		return nil, fmt.Errorf("XML elements are nested more than %d deep", maxDepth)
	case l.r.elements > maxElements:
		return nil, fmt.Errorf("the workbook has more than %d XML elements", maxElements)
	}
	return token, err
}
