// Package wire encodes and decodes the frames of RocketMQ's remoting protocol (RemotingCommand and
// RocketMQSerializable in org.apache.rocketmq.remoting.protocol). A frame has this layout, with
// big-endian integers:
//
//	length of the rest (4 bytes) | serialize type (1) | header length (3) | header | body
//
// The header is JSON (type 0) or RocketMQ's binary format (type 1). Its ext fields are the
// request's arguments. A response uses the same type as its request.
//
// The slices of a decoded Frame alias either the input or the Frame's scratch buffer, and are valid
// until the next Decode. Decoding takes linear time, and does not allocate once the scratch buffer
// has grown. Encoding functions append to a buffer.
package wire
