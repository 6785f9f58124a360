// Package bodiestest provides a Protobuf schema and messages for tests.
package bodiestest

import (
	"net/netip"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/timestamppb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/contrailmq/contrail/broker/state/message"
)

const shop = `file {
	name: "shop.proto" package: "shop" syntax: "proto3"
	dependency: ["google/protobuf/timestamp.proto", "google/protobuf/any.proto", "google/protobuf/wrappers.proto"]
	enum_type { name: "State" value { name: "NEW" number: 0 } value { name: "PAID" number: 1 } }
	message_type {
		name: "Order"
		field { name: "order_id" number: 1 type: TYPE_INT64 }
		field { name: "customer" number: 2 type: TYPE_STRING }
		field { name: "state" number: 3 type: TYPE_ENUM type_name: ".shop.State" }
		field { name: "prices" number: 4 type: TYPE_DOUBLE label: LABEL_REPEATED }
		field { name: "paid_at" number: 5 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" }
		field { name: "extra" number: 6 type: TYPE_MESSAGE type_name: ".google.protobuf.Any" }
		field { name: "points" number: 7 type: TYPE_MESSAGE type_name: ".google.protobuf.Int64Value" }
		field { name: "parts" number: 8 type: TYPE_MESSAGE type_name: ".shop.Order.PartsEntry" label: LABEL_REPEATED }
		nested_type {
			name: "PartsEntry" options { map_entry: true }
			field { name: "key" number: 1 type: TYPE_STRING }
			field { name: "value" number: 2 type: TYPE_MESSAGE type_name: ".shop.Order" }
		}
	}
	message_type { name: "Refund" field { name: "reason" number: 20 type: TYPE_STRING } }
}`

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func descriptors() *descriptorpb.FileDescriptorSet {
	var set descriptorpb.FileDescriptorSet
	must(0, prototext.Unmarshal([]byte(shop), &set))
	return &set
}

// DescriptorSet returns a serialized FileDescriptorSet that defines shop.Order and shop.Refund. It omits the well-known
// types that it imports.
func DescriptorSet() []byte { return must(proto.Marshal(descriptors())) }

// Protobuf returns the binary form of a message of the named type, given in the standard JSON mapping.
func Protobuf(name, text string) []byte {
	var files protoregistry.Files
	for _, m := range []proto.Message{&anypb.Any{}, &timestamppb.Timestamp{}, &wrapperspb.Int64Value{}} {
		must(0, files.RegisterFile(m.ProtoReflect().Descriptor().ParentFile()))
	}
	must(0, files.RegisterFile(must(protodesc.NewFile(descriptors().File[0], &files))))
	types := dynamicpb.NewTypes(&files)
	m := must(types.FindMessageByURL(name)).New().Interface()
	must(0, protojson.UnmarshalOptions{Resolver: types}.Unmarshal([]byte(text), m))
	return must(proto.Marshal(m))
}

// Message returns a stored message. properties holds pairs of names and values.
func Message(topic string, sysFlag int32, body []byte, properties ...string) message.View {
	var run []byte
	for i := 0; i+1 < len(properties); i += 2 {
		run = message.AppendProperty(run, properties[i], properties[i+1])
	}
	host := netip.MustParseAddrPort("127.0.0.1:10911")
	return message.Append(nil, &message.Draft{Topic: []byte(topic), Body: body, Properties: run, SysFlag: sysFlag,
		BornHost: host, StoreHost: host})
}
