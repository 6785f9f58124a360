// Package rpc is the transport for RocketMQ's remoting protocol. It accepts connections, splits
// their input into frames, enforces limits and writes responses. A Handler interprets the frames.
//
// Each connection has a read goroutine and a write goroutine. The reader passes all complete frames
// from one read to the Handler and then calls Flush. The responses that were produced in the
// meantime are sent in one write.
//
// A connection is closed if it sends a malformed frame, leaves a frame incomplete for FrameTimeout, stays
// idle for IdleTimeout, or leaves too many responses unread. These cases are counted, and all but idleness are
// logged at a limited rate. Memory is allocated as bytes arrive, never for a length that the peer merely
// announces, and is counted in Options.Memory. A frame that does not fit is skipped and rejected with SYSTEM_BUSY, or
// closes the connection if its header is incomplete. The server stops reading from a client that does not read its
// responses.
package rpc
