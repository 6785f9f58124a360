package namesrv

import (
	"time"

	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// turnAwayGrace is enough for the queries that a starting Java consumer sends in a row.
const turnAwayGrace = 500 * time.Millisecond

// turnAway ends a query that this name server cannot serve. It closes the connection, which is the only way to make a client try
// another name server.
//
// A Java consumer fails to start if a query gets no response, but starts after an error and asks again later. Java clients therefore
// get errors for a moment first. The Go client is the opposite: it tries the next name server at once, unless it got a response.
// contrail produce and consume also get the error: they try the next name server either way, and can print the reason.
func turnAway(c *rpc.Conn, call *rpc.Call, f *wire.Frame, reason string) {
	isCommand := f.Get(wire.FieldToUse) != nil
	if f.LanguageName() != "JAVA" && !isCommand {
		c.End()
		return
	}
	call.Fail(codeError, "%s", reason)
	if session := sessionOf(c); session.turnedAway == "" {
		session.turnedAway = reason
		time.AfterFunc(turnAwayGrace, c.End)
	}
}
