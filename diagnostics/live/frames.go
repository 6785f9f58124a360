package live

import (
	"bytes"
	"context"
	"encoding/gob"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/cluster/peer"
	"github.com/contrailmq/contrail/broker/protocol/rpc"
	"github.com/contrailmq/contrail/broker/protocol/wire"
	"github.com/contrailmq/contrail/broker/service"
	"github.com/contrailmq/contrail/diagnostics/ledger"
)

const signalsCall peer.Call[[]byte, []byte] = wire.NodeSignals

// fetchFrames returns the other nodes' frames, or false if ctx ends first. If a node does not respond, its frame is
// empty, and the analyzer reports its broker groups as missing.
func fetchFrames(ctx context.Context, peers []*rpc.Client, endMicros int64) ([]ledger.Frame, bool) {
	fetched := make(chan ledger.Frame, len(peers))
	for _, c := range peers {
		go func() {
			var frame ledger.Frame
			body, err := signalsCall.Do(c, strconv.AppendInt([]byte(framePrefix), endMicros, 10))
			if err != nil || gob.NewDecoder(bytes.NewReader(body)).Decode(&frame) != nil {
				frame = ledger.Frame{}
			}
			fetched <- frame
		}()
	}
	frames := make([]ledger.Frame, len(peers))
	for i := range frames {
		select {
		case frames[i] = <-fetched:
		case <-ctx.Done():
			return nil, false
		}
	}
	return frames, true
}

// ServeFrame responds to another node's fetchFrames.
func (d *Diagnosis) ServeFrame(body []byte) ([]byte, *service.Error) {
	number, ok := bytes.CutPrefix(body, []byte(framePrefix))
	end, err := strconv.ParseInt(string(number), 10, 64)
	if err != nil || !ok {
		return nil, service.Reject(service.CodeInvalidParameter, "invalid request for the ledger %.32q", body)
	}
	for deadline := time.Now().Add(frameWait); time.Now().Before(deadline); time.Sleep(framePoll) {
		d.mu.Lock()
		frames := d.frames
		d.mu.Unlock()
		for i := range frames {
			if frames[i].EndMicros != end {
				continue
			}
			var out bytes.Buffer
			if err := gob.NewEncoder(&out).Encode(&frames[i]); err != nil {
				return nil, service.Reject(service.CodeSystemError, "%v", err)
			}
			return out.Bytes(), nil
		}
		if len(frames) > 0 && frames[len(frames)-1].EndMicros > end {
			break
		}
	}
	return nil, service.Reject(service.CodeServiceNotAvailable, "no ledger for the bucket that ends at %d", end)
}
