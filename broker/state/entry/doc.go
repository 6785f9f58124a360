// Package entry encodes the payload of a raft entry: a batch of commands and messages that are
// committed together.
//
// The format is little endian. Here and elsewhere in the package, the number after a field is its
// size in bytes.
//
//	version 1 | flags 1 | command count 2 | commands length 4 | now, µs since epoch 8 | message count 4 | origins length 4
//	commands: { kind 2 | zero 2 | length 4 | body } ... applied before the messages
//	origins: { producer ref 4 | waited µs 4 } per message: its sender, and how long before now it was received
//	messages: stored messages (package message), concatenated, to the end of the payload
//
// Message positions are logical log positions, which are the same on every replica. An empty
// payload is raft's no-op entry.
//
// A command is any change to the shard's state other than a message, such as creating a topic or
// committing an offset. A producer ref is a number defined by an earlier Producer command in the
// same epoch (a span of EpochBytes log positions), so a reader that starts at any segment sees the
// definition before its use.
//
// Decode validates the section lengths. Individual commands and messages are validated as they are
// iterated.
package entry
