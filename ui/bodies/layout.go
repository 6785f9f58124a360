package bodies

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/contrailmq/contrail/broker/state/message/businessid"
	"github.com/contrailmq/contrail/broker/state/registry"
)

// Layout returns the form of s with which a businessid.Scanner finds IDs. It returns nil if s is nil or invalid.
func (s *Schema) Layout() *businessid.Layout {
	if s == nil || s.err != nil {
		return nil
	}
	s.layoutOnce.Do(func() { s.layout = newLayout(s) })
	return s.layout
}

// A layoutBuilder numbers message types in the order in which it finds them.
type layoutBuilder struct {
	types   []protoreflect.MessageDescriptor
	indexes map[protoreflect.FullName]int
	hasAny  bool
}

// newLayout converts the types that a body can contain. If they exceed businessid.MaxLayoutBytes, it omits the most deeply nested ones.
func newLayout(s *Schema) *businessid.Layout {
	b := layoutBuilder{indexes: map[protoreflect.FullName]int{}}
	l := &businessid.Layout{ByTag: map[string]int{}}
	if s.spec.Type != "" {
		l.Default = new(b.index(s.types[s.spec.Type]))
	}
	for _, tag := range slices.Sorted(maps.Keys(s.spec.TagTypes)) {
		l.ByTag[tag] = b.index(s.types[s.spec.TagTypes[tag]])
	}
	omitted := businessid.Type{Omitted: true}
	placeholder := encodedSize(omitted)
	free := businessid.MaxLayoutBytes - len(l.Encode()) - len(b.types)*placeholder - len(`,"byName":{}`)
	// add charges the next type, and the placeholders of the types that it refers to.
	add := func() {
		found := len(b.types)
		t := b.convert(b.types[len(l.Types)])
		if cost := encodedSize(t) - placeholder + (len(b.types)-found)*placeholder; cost <= free {
			l.Types, free = append(l.Types, t), free-cost
			return
		}
		for _, d := range b.types[found:] {
			delete(b.indexes, d.FullName())
		}
		l.Types, b.types = append(l.Types, omitted), b.types[:found]
	}
	for len(l.Types) < len(b.types) {
		add()
	}
	if !b.hasAny {
		return l
	}
	l.ByName = map[string]int{}
	for _, name := range s.Types() {
		if free -= encodedSize(map[string]int{name: len(b.types)}) + placeholder; free < 0 {
			break
		}
		l.ByName[name] = b.index(s.types[name])
		for len(l.Types) < len(b.types) {
			add()
		}
	}
	return l
}

// encodedSize returns the bytes that v takes in a JSON list.
func encodedSize(v any) int {
	b, _ := json.Marshal(v) // it cannot fail
	return len(b) + len(",")
}

func (b *layoutBuilder) index(d protoreflect.MessageDescriptor) int {
	i, ok := b.indexes[d.FullName()]
	if !ok {
		i = len(b.types)
		b.indexes[d.FullName()], b.types = i, append(b.types, d)
	}
	return i
}

func (b *layoutBuilder) convert(d protoreflect.MessageDescriptor) businessid.Type {
	path := d.ParentFile().Path()
	t := businessid.Type{Inline: path == wellKnownPath+"wrappers.proto" || path == wellKnownPath+"struct.proto"}
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		out := businessid.Field{Number: int32(f.Number()), Kind: kindOf(f)}
		if out.Kind != businessid.KindIgnored {
			out.Name, out.Repeated = string(f.Name()), f.IsList()
		}
		if out.Kind == businessid.KindMessage || out.Kind == businessid.KindMap {
			out.Type = b.index(f.Message())
		}
		b.hasAny = b.hasAny || out.Kind == businessid.KindAny
		t.Fields = append(t.Fields, out)
	}
	slices.SortFunc(t.Fields, func(x, y businessid.Field) int { return cmp.Compare(x.Number, y.Number) })
	return t
}

func kindOf(f protoreflect.FieldDescriptor) businessid.Kind {
	switch f.Kind() {
	case protoreflect.BoolKind, protoreflect.EnumKind, protoreflect.FloatKind, protoreflect.GroupKind:
		return businessid.KindIgnored
	case protoreflect.MessageKind:
		switch f.Message().FullName() {
		case "google.protobuf.Any":
			return businessid.KindAny
		case "google.protobuf.Timestamp", "google.protobuf.Duration", "google.protobuf.FieldMask":
			return businessid.KindIgnored
		}
	}
	if f.IsMap() {
		return businessid.KindMap
	}
	return businessid.Kind(f.Kind().String())
}

// Layouts provides the encoded layouts of the schemas in a registry. It is safe for concurrent use.
type Layouts struct {
	current func() *registry.State

	mu      sync.Mutex
	state   *registry.State // from which version and byTopic were last updated
	version uint64
	byTopic map[string]cachedLayout
}

type cachedLayout struct {
	version uint64 // of the registry's object
	encoded []byte
}

// NewLayouts returns the layouts of the registry whose newest state current returns.
func NewLayouts(current func() *registry.State) *Layouts {
	return &Layouts{current: current, byTopic: map[string]cachedLayout{}}
}

// Version returns a number that changes whenever a schema does. It is 0 until the registry has been loaded.
func (l *Layouts) Version() uint64 {
	state := l.current()
	l.mu.Lock()
	defer l.mu.Unlock()
	if state.Err() == nil && !state.Same(l.state, RegistryKind) {
		l.state = state
		l.version++
		maps.DeleteFunc(l.byTopic, func(topic string, _ cachedLayout) bool {
			_, exists := state.Get(RegistryKind, topic)
			return !exists
		})
	}
	return l.version
}

// Of returns the encoded layout of a topic, or nil if it has no valid schema. known is false until the registry has been loaded.
func (l *Layouts) Of(topic string) (encoded []byte, known bool) {
	state := l.current()
	o, ok := state.Get(RegistryKind, topic)
	if !ok || state.Err() != nil {
		return nil, state.Err() == nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byTopic[topic].version != o.Version {
		l.byTopic[topic] = cachedLayout{o.Version, compileStored(&o).Layout().Encode()}
	}
	return l.byTopic[topic].encoded, true
}
