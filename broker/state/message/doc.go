// Package message encodes and decodes stored messages, the bytes that the log holds and that pull,
// query and view requests return. The format is RocketMQ's
// (org.apache.rocketmq.common.message.MessageDecoder). It is big endian, with sizes in bytes:
//
//	total 4 | magic 4 | body CRC 4 | queue id 4 | flag 4 | queue offset 8 | physical offset 8 | sysFlag 4 |
//	born time 8 | born host 8|20 | store time 8 | store host 8|20 | reconsume times 4 | prepared offset 8 |
//	body length 4, body | topic length 1|2, topic | properties length 2, properties
//
// Properties are encoded as a sequence of `name \x01 value \x02`. A tag hash is Java's String.hashCode of
// the TAGS property. An offset message ID is the store host, port and physical offset in hex.
//
// A [View] reads a stored message in place. [Parse] validates all its lengths, so its accessors
// stay in bounds. The functions on the per-message hot path avoid allocation.
package message
