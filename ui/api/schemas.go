package api

// TopicSchema describes how the Protobuf bodies of a topic are decoded.
type TopicSchema struct {
	Topic   string `json:"topic"`   // topic name
	Defined bool   `json:"defined"` // whether the topic has a schema
	// Message type of the bodies whose tag is not in tagTypes; empty if those are not Protobuf.
	Type      string            `json:"type"`
	TagTypes  map[string]string `json:"tagTypes"`  // message type by tag
	Types     []string          `json:"types"`     // all message types that the descriptors define
	ChangedBy string            `json:"changedBy"` // user that last changed the schema; empty in a dry run
	ChangedAt int64             `json:"changedAt"` // when it was last changed, Unix ms; 0 in a dry run
	// How the schema decodes the topic's newest messages; present after a change or a dry run by a user who may read them.
	Trial *SchemaTrial `json:"trial,omitempty"`
}

// SchemaTrial is the result of decoding a topic's newest messages with a schema.
type SchemaTrial struct {
	Messages      int    `json:"messages"`      // number of messages tried, up to 20
	Decoded       int    `json:"decoded"`       // number that were decoded as Protobuf
	UnknownFields int    `json:"unknownFields"` // number of decoded messages with fields that the schema does not define
	Error         string `json:"error"`         // why the first of the others was not decoded
}

// SetTopicSchema sets or deletes the schema of a topic.
type SetTopicSchema struct {
	// A FileDescriptorSet in base64, as written by protoc --include_imports --descriptor_set_out. Default: the stored one.
	DescriptorSet []byte `json:"descriptorSet,omitempty"`
	// Message type of the bodies whose tag is not in tagTypes. Optional if the descriptors define only one.
	Type     string            `json:"type,omitempty"`
	TagTypes map[string]string `json:"tagTypes,omitempty"` // message type by tag
	Delete   bool              `json:"delete,omitempty"`   // whether to delete the schema instead
	DryRun   bool              `json:"dryRun,omitempty"`   // whether to only preview the change
}
