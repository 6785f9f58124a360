package businessid

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/contrailmq/contrail/broker/base/charset"
	"github.com/contrailmq/contrail/broker/state/message"
)

// Limits of the work for one message.
const (
	MaxBodyBytes = 32 << 10 // after decompression
	MaxIDs       = 64
	// MaxListedIDs limits the values from lists whose names do not suggest orders, such as the products in a cart.
	MaxListedIDs = 16
	maxDepth     = 32
	maxPathBytes = 512
	maxMembers   = 2000 // fields that may be IDs
	// memberPathBytes is the length of a path that counts as one more member, because a new path is costly to classify.
	memberPathBytes = 32
	// maxCachedFields limits the paths that a Scanner remembers.
	maxCachedFields = 4096
)

// A State reports whether all IDs of a message are known.
type State string

// Values of State.
const (
	Complete   State = "complete"
	Unscanned  State = "unscanned"  // the message was recorded by a version or a node that indexes no IDs
	Limited    State = "limited"    // the message exceeds a limit
	Disabled   State = "off"        // the topic's rule is [Off]
	Unreadable State = "unreadable" // the body is binary or free text
	Withheld   State = "withheld"   // a value was left out because it looks like a phone, card or identity number
	Hidden     State = "hidden"     // the user may not see some of the IDs; a Scanner never returns this
)

// An ID is the value of a field.
type ID struct {
	Field string
	Value []byte

	rank   rank
	inList bool
}

// A Result lists the IDs of a message.
type Result struct {
	IDs   []ID
	State State
	// Irregular is set unless the body is a whole JSON object or array, or Protobuf. Masking hides such a body entirely.
	Irregular bool
}

// A Scanner finds IDs. Its zero value is ready to use. It reuses its buffers, and is not safe for concurrent use.
type Scanner struct {
	inflater   message.Inflater
	fields     map[string]*field // by path
	properties map[string]*field // by name
	// Buffers for unescaped text, one for each level of JSON in a string.
	names, strings [maxEmbedded][]byte
	proto          protoState

	// The state of the current message.
	rule    *Rule
	result  Result
	values  []byte // holds the values in result
	path    []byte // of the current object, with a dot after each name
	members int
	listed  int // see MaxListedIDs
}

// Scan returns the IDs in a message. The result is valid until the next call.
func (s *Scanner) Scan(v message.View, rule *Rule) *Result {
	s.rule, s.result = rule, Result{IDs: s.result.IDs[:0], State: Complete}
	s.values, s.path, s.members, s.listed = s.values[:0], s.path[:0], 0, 0
	if rule.IsOff() {
		s.result.State = Disabled
		return &s.result
	}
	s.scanProperties(v.Properties())
	body, truncated, err := s.inflater.Decompress(v, MaxBodyBytes)
	if err != nil {
		s.result.State, s.result.Irregular = Unreadable, true
	} else if !s.scanProtobuf(v, body, truncated) {
		s.scanBody(body, truncated)
	}
	s.keepBest()
	return &s.result
}

func (s *Scanner) scanProperties(run []byte) {
	for {
		name, value, rest, ok := message.NextProperty(run)
		if !ok {
			return
		}
		run = rest
		if s.mayIndex(name) {
			s.add(s.property(name), value)
		}
	}
}

// headBytes is the length of the start of a body, from which its format is recognized.
const headBytes = 64

// scanBody recognizes the format of a body, and scans it. If truncated is set, the body continues.
func (s *Scanner) scanBody(body []byte, truncated bool) {
	text := bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	head := text[:min(len(text), headBytes)]
	if len(text) == 0 {
		return
	}
	var encoding *charset.Encoding // nil if the body is binary or its encoding is unknown
	if isText(head) {
		text, encoding = charset.OfBodies().Body(text, truncated)
	}
	hasFields, inProperties := false, len(s.result.IDs)
	switch {
	case !isText(head) || len(text) == 0:
	case text[0] == '<':
		hasFields = s.scanXML(text)
	case bytes.ContainsAny(head, "{[=:"):
		hasFields = s.scanText(text, truncated, 0)
	}
	isJSON := hasFields && (text[0] == '{' || text[0] == '[')
	s.result.Irregular = s.result.Irregular || !isJSON || truncated
	hasIDs := len(s.result.IDs) > inProperties
	switch {
	case hasFields && truncated:
		s.result.State = Limited
	case !isJSON && !hasIDs && s.scanBare(text):
		if s.result.State == Complete && mayBeSentence(text) {
			s.result.State = Unreadable
		}
	case !hasFields:
		s.result.State = Unreadable
	case s.result.State == Complete && encoding == nil: // a name may be illegible, or half a character may escape a quote
		s.result.State = Unreadable
	case s.result.State == Complete && !hasOnlyFields(text, hasIDs):
		s.result.State = Unreadable
	}
}

// hasOnlyFields distinguishes a document, the result of toString or a form from free text with a colon or an equals sign, in
// which an ID may have no name.
func hasOnlyFields(text []byte, hasIDs bool) bool {
	if bytes.ContainsAny(text[:1], `{<"`) {
		return true
	}
	if i := bytes.IndexAny(text, "{[("); i >= 0 && bytes.ContainsAny(text[len(text)-1:], "}])") {
		class := bytes.TrimSpace(text[:i]) // such as "Order" or "class Order"
		if !bytes.ContainsAny(class, ":=") && bytes.Count(class, []byte(" ")) <= 1 {
			return true
		}
	}
	if bytes.ContainsAny(text, " \t\r\n") {
		return false
	}
	beforeValues, _, isForm := bytes.Cut(text, []byte("="))
	return (hasIDs || isForm) && !mayBeSentence(beforeValues)
}

// mayBeSentence reports whether a text without spaces may have a number among other words, as in Chinese. The index then has those
// words and the number as one value, and a search for the number alone would miss it.
func mayBeSentence(text []byte) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(",|;:_", r) }
	for value := range bytes.FieldsFuncSeq(text, isSeparator) {
		isASCII := !slices.ContainsFunc(value, func(c byte) bool { return c >= utf8.RuneSelf })
		if !isASCII && slices.ContainsFunc(value, isDigit) {
			return true
		}
	}
	return false
}

func isText(head []byte) bool {
	for _, c := range head {
		if c < ' ' && c != '\t' && c != '\n' && c != '\r' {
			return false
		}
	}
	return true
}

// The fields of a body without names.
var (
	wholeBody  = &field{name: WholeBody, rank: anyID, mayBeCard: true}
	endOfBody  = &field{name: EndOfBody, rank: anyID, mayBeCard: true}
	listInBody = newField("[]")
)

// maxBareBytes limits the length of a body without names.
const maxBareBytes = 512

// scanBare scans a body that is a single value, or a few values with separators. It reports whether the body has that form.
func (s *Scanner) scanBare(text []byte) bool {
	if len(text) > maxBareBytes || !isText(text) || bytes.ContainsAny(text, " \t\r\n=") {
		return false
	}
	text = bytes.Trim(text, `"`)
	isSeparator := func(r rune) bool { return r == ',' || r == '|' || r == ';' }
	if bytes.ContainsFunc(text, isSeparator) {
		for value := range bytes.FieldsFuncSeq(text, isSeparator) {
			s.add(listInBody, value)
		}
		return true
	}
	if len(text) > MaxValueBytes {
		return false
	}
	end := text[bytes.LastIndexAny(text, "_:")+1:]
	if isPersonal(end, true) && !s.rule.wholeBody {
		s.withhold()
		return true
	}
	s.add(wholeBody, text)
	if len(end) < len(text) {
		s.add(endOfBody, end)
	}
	return true
}

// mayIndex is a quick test of the last name in a path.
func (s *Scanner) mayIndex(name []byte) bool { return len(s.rule.fields) > 0 || mayNameID(name) }

// enter appends the name of an object or a list to the path. The name may be empty. A list adds the name "[]".
func (s *Scanner) enter(name []byte, isList bool) {
	if len(s.path) > maxPathBytes {
		return // member reports the limit
	}
	if len(name) > 0 {
		s.path = append(append(s.path, name[:min(len(name), maxPathBytes)]...), '.')
	}
	if isList {
		s.path = append(s.path, "[]."...)
	}
}

// leave undoes the calls of enter since the path had a given length.
func (s *Scanner) leave(pathBytes int) { s.path = s.path[:pathBytes] }

// member adds the value of a field in the current object if the rule selects it. For an element of a list, name is empty.
func (s *Scanner) member(name, value []byte) {
	s.members += 1 + (len(s.path)+len(name))/memberPathBytes
	if s.members > maxMembers || len(s.path)+len(name) > maxPathBytes {
		s.result.State = Limited
		return
	}
	s.path = append(s.path, name...)
	f := s.fields[string(s.path)]
	if f == nil {
		f = newField(string(s.path))
		s.fields = remember(s.fields, string(s.path), f)
	}
	s.path = s.path[:len(s.path)-len(name)]
	s.add(f, value)
}

// property returns the field for the name of a property.
func (s *Scanner) property(name []byte) *field {
	f := s.properties[string(name)]
	if f != nil {
		return f
	}
	text := string(name[:min(len(name), maxPathBytes)])
	f = newField(text)
	f.name, f.isProperty, f.property = PropertyPrefix+f.name, true, Fold(text)
	// Spring sets a random "id" on each message.
	if text == "id" || len(f.path) == 0 {
		f.rank = notID
	}
	if message.Reserved[text] || strings.HasPrefix(text, "__") {
		f.rank, f.path, f.property = notID, Path{""}, ""
	}
	s.properties = remember(s.properties, text, f)
	return f
}

func remember(cache map[string]*field, path string, f *field) map[string]*field {
	if cache == nil || len(cache) >= maxCachedFields {
		cache = map[string]*field{}
	}
	cache[path] = f
	return cache
}

// rankFor returns the rank of a field under the current rule.
func (s *Scanner) rankFor(f *field) rank {
	isBare := len(f.path) == 0 && !f.isProperty
	switch {
	case isBare && s.rule.wholeBody, len(s.rule.fields) > 0 && s.rule.names(f):
		return namedID
	case s.rule.auto:
		return f.rank
	}
	return notID
}

// add adds a value to the result if the rule selects it.
func (s *Scanner) add(f *field, value []byte) {
	r := s.rankFor(f)
	value = bytes.TrimSpace(value)
	switch {
	case r == notID || len(value) == 0 || r != namedID && !looksLikeID(value, r):
		return
	case len(value) > MaxValueBytes:
		s.result.State = Limited
		return
	case r == anyID && isPersonal(value, f.mayBeCard):
		s.withhold()
		return
	case f.inList && s.has(f, value):
		return
	case f.inList && r == anyID:
		s.listed++
		if s.listed > MaxListedIDs {
			s.result.State = Limited
			return
		}
	}
	start := len(s.values)
	s.values = append(s.values, value...)
	s.result.IDs = append(s.result.IDs, ID{Field: f.name, Value: s.values[start:len(s.values):len(s.values)], rank: r, inList: f.inList})
}

func (s *Scanner) withhold() {
	if s.result.State == Complete {
		s.result.State = Withheld
	}
}

// has reports whether a value is among the newest in the result.
func (s *Scanner) has(f *field, value []byte) bool {
	newest := s.result.IDs[max(0, len(s.result.IDs)-MaxIDs):]
	return slices.ContainsFunc(newest, func(id ID) bool { return bytes.Equal(id.Value, value) && id.Field == f.name })
}

// keepBest limits the result to MaxIDs. Single values come before the elements of lists, so that a long list cannot displace the order's own ID.
func (s *Scanner) keepBest() {
	if len(s.result.IDs) <= MaxIDs {
		return
	}
	priority := func(id ID) int {
		if id.inList {
			return int(id.rank)
		}
		return int(id.rank + namedID)
	}
	slices.SortStableFunc(s.result.IDs, func(a, b ID) int { return cmp.Compare(priority(b), priority(a)) })
	s.result.IDs, s.result.State = s.result.IDs[:MaxIDs], Limited
}
