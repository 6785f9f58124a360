package access

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"strconv"
	"time"

	"github.com/contrailmq/contrail/broker/protocol/wire"
)

// nodeIdentity signs requests between nodes. Unlike a client's signature, this one also covers the
// request code, the field names and boundaries, and a timestamp. A captured request can therefore
// only be replayed unchanged, and only for a short time.
type nodeIdentity struct{ key []byte }

// NodeTimeField holds the time at which a node signed a request, in Unix milliseconds.
const (
	NodeTimeField = "_ctrlAt"
	maxNodeSkew   = 15 * time.Minute // maximum difference between the nodes' clocks
)

// Sign implements wire.Identity.
func (n nodeIdentity) Sign(code int32, fields []wire.Field, body []byte) []wire.Field {
	added := []wire.Field{{Name: []byte(wire.AccessKeyField), Value: []byte(Node)},
		{Name: []byte(NodeTimeField), Value: strconv.AppendInt(nil, time.Now().UnixMilli(), 10)}}
	all := append(append(make([]wire.Field, 0, len(fields)+2), fields...), added...)
	return append(added, wire.Field{Name: []byte(wire.SignatureField), Value: n.signature(code, all, body)})
}

func (n nodeIdentity) signature(code int32, fields []wire.Field, body []byte) []byte {
	mac := hmac.New(sha256.New, n.key)
	var b [8]byte
	part := func(p []byte) {
		binary.LittleEndian.PutUint64(b[:], uint64(len(p)))
		mac.Write(b[:])
		mac.Write(p)
	}
	binary.LittleEndian.PutUint64(b[:], uint64(code))
	mac.Write(b[:])
	for _, f := range fields {
		// Null fields are not signed, because they are dropped when a request is relayed.
		if f.Value != nil && string(f.Name) != wire.SignatureField {
			part(f.Name)
			part(f.Value)
		}
	}
	part(body)
	return base64.StdEncoding.AppendEncode(nil, mac.Sum(nil))
}

func (n nodeIdentity) verify(now time.Time, f *wire.Frame) bool {
	at, err := f.Int(NodeTimeField, 0)
	return err == nil && now.Sub(time.UnixMilli(at)).Abs() <= maxNodeSkew &&
		hmac.Equal(f.Get(wire.SignatureField), n.signature(f.Code, f.Fields, f.Body))
}
