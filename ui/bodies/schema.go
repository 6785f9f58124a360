package bodies

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	// A descriptor set may import these well-known types without including them.
	_ "google.golang.org/protobuf/types/known/anypb"
	_ "google.golang.org/protobuf/types/known/durationpb"
	_ "google.golang.org/protobuf/types/known/emptypb"
	_ "google.golang.org/protobuf/types/known/fieldmaskpb"
	_ "google.golang.org/protobuf/types/known/structpb"
	_ "google.golang.org/protobuf/types/known/timestamppb"
	_ "google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/contrailmq/contrail/broker/base/bounded"
	"github.com/contrailmq/contrail/broker/state/message"
	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// RegistryKind is the kind of the registry objects that hold a [Spec]. Each has the name of its topic.
const RegistryKind = "topic schema"

// Limits of a schema.
const (
	MaxDescriptorBytes = 4 << 20  // of an uploaded descriptor set
	maxPackedBytes     = 40 << 10 // of the stored form, which must fit in a registry object as base64
	maxTagTypes        = 100
	maxSuggestedTypes  = 10
)

const (
	protocCommand = "protoc --include_imports --descriptor_set_out=FILE"
	wellKnownPath = "google/protobuf/"
)

// A Spec is the stored form of a Schema.
type Spec struct {
	Descriptors []byte            `json:"descriptors"`        // the result of Pack
	Type        string            `json:"type,omitempty"`     // message type for tags that TagTypes does not list
	TagTypes    map[string]string `json:"tagTypes,omitempty"` // message type by tag
}

// Pack converts a serialized FileDescriptorSet to the form that a Spec holds: gzip-compressed, and without comments.
func Pack(file []byte) ([]byte, error) {
	if len(file) > MaxDescriptorBytes {
		return nil, fmt.Errorf("the descriptor set has %d bytes: the limit is %d", len(file), MaxDescriptorBytes)
	}
	var set descriptorpb.FileDescriptorSet
	if err := bounded.Protobuf(file, set.ProtoReflect().Descriptor(), MaxDescriptorBytes/10); err != nil {
		return nil, err
	}
	err := proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(file, &set)
	if err != nil || len(set.File) == 0 {
		what := "is not a descriptor set"
		if len(file) == 0 {
			what = "is empty"
		} else if IsText(file) {
			what = "is text, such as .proto source, but must be a compiled descriptor set"
		}
		return nil, fmt.Errorf("the file %s; create one with %s", what, protocCommand)
	}
	for _, f := range set.File {
		f.SourceCodeInfo = nil
	}
	plain, err := proto.MarshalOptions{Deterministic: true}.Marshal(&set)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	// Go 1.27's default level compresses less, so values that earlier releases accepted could exceed the size limit.
	z, _ := gzip.NewWriterLevel(&b, gzip.BestCompression) // only an invalid level fails
	_, _ = z.Write(plain)                                 // writes to a bytes.Buffer do not fail
	_ = z.Close()
	if b.Len() > maxPackedBytes {
		return nil, fmt.Errorf("the descriptor set has %d bytes after compression: the limit is %d; "+
			"compile only the .proto files that this topic needs", b.Len(), maxPackedBytes)
	}
	return b.Bytes(), nil
}

// SameDescriptors reports whether two results of Pack have the same contents. Their bytes differ between versions of Go.
func SameDescriptors(a, b []byte) bool {
	plainA, errA := decompressDescriptors(a)
	plainB, errB := decompressDescriptors(b)
	return errA == nil && errB == nil && bytes.Equal(plainA, plainB)
}

func decompressDescriptors(packed []byte) ([]byte, error) {
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(z, MaxDescriptorBytes))
}

// A Schema describes how to decode the Protobuf bodies of a topic. It is immutable, and safe for concurrent use.
type Schema struct {
	spec  Spec
	types map[string]protoreflect.MessageDescriptor // by full name
	all   *dynamicpb.Types                          // resolves the contents of Any fields
	err   error                                     // why a stored schema cannot be used

	layoutOnce sync.Once
	layout     *businessid.Layout
}

// Compile validates spec and returns its Schema. A type may be named without its package and in any letter case, if
// that is unambiguous. If spec names no type and the descriptors define only one, that one is used.
func Compile(spec Spec) (*Schema, error) {
	files, err := unpack(spec.Descriptors)
	if err != nil {
		return nil, err
	}
	if len(spec.TagTypes) > maxTagTypes {
		return nil, fmt.Errorf("%d tags have a type of their own: the limit is %d", len(spec.TagTypes), maxTagTypes)
	}
	s := &Schema{spec: Spec{Descriptors: spec.Descriptors}, types: map[string]protoreflect.MessageDescriptor{},
		all: dynamicpb.NewTypes(files)}
	for f := range files.RangeFiles {
		if !strings.HasPrefix(f.Path(), wellKnownPath) {
			s.addTypes(f.Messages())
		}
	}
	if spec.Type != "" || len(spec.TagTypes) == 0 {
		if s.spec.Type, err = s.fullName(spec.Type); err != nil {
			return nil, err
		}
	}
	s.spec.TagTypes = map[string]string{}
	for _, tag := range slices.Sorted(maps.Keys(spec.TagTypes)) {
		if s.spec.TagTypes[strings.TrimSpace(tag)], err = s.fullName(spec.TagTypes[tag]); err != nil {
			return nil, fmt.Errorf("tag %q: %w", tag, err)
		}
	}
	return s, nil
}

func unpack(packed []byte) (*protoregistry.Files, error) {
	plain, err := decompressDescriptors(packed)
	var set descriptorpb.FileDescriptorSet
	if err == nil {
		err = proto.Unmarshal(plain, &set)
	}
	if err != nil {
		return nil, fmt.Errorf("read the stored descriptors: %w", err)
	}
	included := map[string]bool{}
	for i, f := range set.File {
		included[f.GetName()] = true
		if known := wellKnownFile(f.GetName()); known != nil { // jsonWriter relies on their fields
			set.File[i] = protodesc.ToFileDescriptorProto(known)
		}
	}
	for i := 0; i < len(set.File); i++ { // the list grows
		for _, path := range set.File[i].Dependency {
			if included[path] {
				continue
			}
			known := wellKnownFile(path)
			if known == nil {
				return nil, fmt.Errorf("%q imports %q, which the descriptor set lacks; create it with %s",
					set.File[i].GetName(), path, protocCommand)
			}
			included[path], set.File = true, append(set.File, protodesc.ToFileDescriptorProto(known))
		}
	}
	files, err := protodesc.NewFiles(&set)
	if err != nil {
		return nil, fmt.Errorf("invalid descriptor set: %w", err)
	}
	return files, nil
}

// wellKnownFile returns the built-in definition of a file of well-known types, or nil for any other path.
func wellKnownFile(path string) protoreflect.FileDescriptor {
	if !strings.HasPrefix(path, wellKnownPath) {
		return nil
	}
	f, _ := protoregistry.GlobalFiles.FindFileByPath(path)
	return f
}

func (s *Schema) addTypes(list protoreflect.MessageDescriptors) {
	for i := range list.Len() {
		if m := list.Get(i); !m.IsMapEntry() {
			s.types[string(m.FullName())] = m
			s.addTypes(m.Messages())
		}
	}
}

// fullName returns the full name of the one message type that name can mean. An empty name can mean any type.
func (s *Schema) fullName(name string) (string, error) {
	name = strings.TrimPrefix(strings.TrimSpace(name), ".")
	if s.types[name] != nil {
		return name, nil
	}
	all := s.Types()
	found := slices.DeleteFunc(slices.Clone(all), func(full string) bool {
		return name != "" && !strings.HasSuffix("."+strings.ToLower(full), "."+strings.ToLower(name))
	})
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(all) == 0:
		return "", errors.New("the descriptor set defines no message type")
	case name == "":
		return "", fmt.Errorf("choose a message type: %s", listTypes(all))
	case len(found) == 0:
		return "", fmt.Errorf("unknown message type %q: the descriptor set defines %s", name, listTypes(all))
	}
	return "", fmt.Errorf("message type %q is ambiguous: it can mean %s", name, listTypes(found))
}

func listTypes(names []string) string {
	if more := len(names) - maxSuggestedTypes; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxSuggestedTypes], ", "), more)
	}
	return strings.Join(names, ", ")
}

// Spec returns the stored form of s, in which all types have their full names. The caller must not modify it.
func (s *Schema) Spec() Spec { return s.spec }

// Types returns the sorted names of the message types that the descriptors define, except the well-known ones.
func (s *Schema) Types() []string { return slices.Sorted(maps.Keys(s.types)) }

// typeFor returns the message type of bodies with a tag, or "" if they are not Protobuf.
func (s *Schema) typeFor(tag []byte) string {
	if name, ok := s.spec.TagTypes[string(tag)]; ok {
		return name
	}
	return s.spec.Type
}

// maxCachedSchemas limits the compiled schemas in memory. Further ones replace an arbitrary entry.
const maxCachedSchemas = 256

// Schemas finds the schemas in a registry, and caches their compiled form. A nil *Schemas has no schemas. It is safe
// for concurrent use.
type Schemas struct {
	current func() *registry.State

	mu      sync.Mutex
	byTopic map[string]cachedSchema
}

type cachedSchema struct {
	*Schema
	version   uint64
	changedAt int64 // distinguishes equal versions after a restore
}

// NewSchemas returns the schemas of the registry whose newest state current returns.
func NewSchemas(current func() *registry.State) *Schemas {
	return &Schemas{current: current, byTopic: map[string]cachedSchema{}}
}

// Of returns the schema for v's body, or nil if its topic has none. Retries and dead letters have the schema of their
// original topic.
func (c *Schemas) Of(v message.View) *Schema { return c.For(string(OriginTopic(v))) }

// For returns a topic's schema, or nil if it has none. If the stored schema is invalid, decoding with the result fails.
func (c *Schemas) For(topic string) *Schema {
	if c == nil {
		return nil
	}
	o, ok := c.current().Get(RegistryKind, topic)
	if !ok {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if cached, ok := c.byTopic[topic]; ok && cached.version == o.Version && cached.changedAt == o.ChangedAt {
		return cached.Schema
	}
	s := compileStored(&o)
	for other := range c.byTopic {
		if len(c.byTopic) < maxCachedSchemas {
			break
		}
		delete(c.byTopic, other)
	}
	c.byTopic[topic] = cachedSchema{s, o.Version, o.ChangedAt}
	return s
}

// compileStored returns the schema in an object of a registry. If that is invalid, decoding with the result fails.
func compileStored(o *registry.Object) *Schema {
	var spec Spec
	var s *Schema
	err := json.Unmarshal(o.Spec, &spec)
	if err == nil {
		s, err = Compile(spec)
	}
	if err != nil {
		s = &Schema{spec: spec, err: fmt.Errorf("the stored schema of topic %q is invalid: %w", o.Name, err)}
	}
	return s
}
