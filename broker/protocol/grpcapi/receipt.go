package grpcapi

import (
	"bytes"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"math"
	"strconv"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"github.com/dchest/siphash"

	"github.com/contrailmq/contrail/broker/service/pop"
)

// A receipt is the pop's handle behind a keyed hash of it (SipHash-2-4-128), in base64url: opaque to clients, the same
// on every node, and not to be made up. One handle has one receipt: bits beyond the last byte and line breaks, which
// base64 ignores, make it another's.
const (
	keyBytes   = 16
	receiptSum = 16 // bytes of the hash
	receiptMax = 2048
)

var receiptEncoding = base64.RawURLEncoding.Strict()

func (s *Server) sign(text []byte) (sum [receiptSum]byte) {
	lo, hi := siphash.Hash128(binary.LittleEndian.Uint64(s.o.Key), binary.LittleEndian.Uint64(s.o.Key[8:]), text)
	binary.LittleEndian.PutUint64(sum[:], lo)
	binary.LittleEndian.PutUint64(sum[8:], hi)
	return sum
}

// receiptOf makes a receipt.
func (s *Server) receiptOf(h pop.Handle) string { return string(new(receipts).of(s, &h)) }

// readReceipt is the inverse; a refusal: it is none of ours.
func (s *Server) readReceipt(receipt string) (pop.Handle, *pb.Status) {
	var l receipts
	if st := l.read(s, []byte(receipt)); st != nil {
		return pop.Handle{}, st
	}
	return l.handle, nil
}

// receipts makes or reads receipts one after the other. Those of a lease differ by their hash and their offset alone,
// so each is made from the one before.
type receipts struct {
	handle pop.Handle // of the last receipt
	plain  []byte     // its hash and its handle's text; empty: there is none
	text   []byte     // plain in base64
	offset int        // where the offset begins in plain
}

// Base64 writes groups of 3 bytes as 4 letters. The hash lies in the first sumGroups.
const sumGroups = (receiptSum + 2) / 3

// of gives the receipt of a handle with an offset. It is good until the next call.
func (l *receipts) of(s *Server, h *pop.Handle) []byte {
	l.handle = *h
	l.plain = h.AppendTo(append(l.plain[:0], make([]byte, receiptSum)...))
	l.offset = bytes.LastIndexByte(l.plain, ' ') + 1
	sum := s.sign(l.plain[receiptSum:])
	copy(l.plain, sum[:])
	l.text = receiptEncoding.AppendEncode(l.text[:0], l.plain)
	return l.text
}

// next gives the receipt of the last handle with the next offset, as of does.
func (l *receipts) next(s *Server) []byte {
	l.handle.Offset++
	at := len(l.plain) - 1
	for ; at >= l.offset && l.plain[at] == '9'; at-- {
		l.plain[at] = '0'
	}
	if at < l.offset { // it has a digit more
		return l.of(s, &l.handle)
	}
	l.plain[at]++
	*(*[receiptSum]byte)(l.plain) = s.sign(l.plain[receiptSum:])
	receiptEncoding.Encode(l.text, l.plain[:3*sumGroups])
	receiptEncoding.Encode(l.text[at/3*4:], l.plain[at/3*3:])
	return l.text
}

// readNext says whether a receipt is of the last handle with the next offset; then l.handle is its handle.
func (l *receipts) readNext(s *Server, receipt []byte) bool {
	const sum = 4 * sumGroups
	if len(l.plain) == 0 || len(receipt) != len(l.text) || l.handle.Offset == math.MaxInt64 {
		return false
	}
	want := l.next(s)
	return bytes.Equal(receipt[sum:], want[sum:]) && subtle.ConstantTimeCompare(receipt[:sum], want[:sum]) == 1
}

// read makes l.handle that of a receipt, or refuses the receipt.
func (l *receipts) read(s *Server, receipt []byte) *pb.Status {
	if len(receipt) == 0 || len(receipt) > receiptMax {
		return refuse(pb.Code_INVALID_RECEIPT_HANDLE, "receipt handle of %d bytes: from 1 to %d are possible",
			len(receipt), receiptMax)
	}
	var room [128]byte
	b, err := receiptEncoding.AppendDecode(room[:0], receipt)
	if err != nil || len(b) <= receiptSum || receiptEncoding.EncodedLen(len(b)) != len(receipt) { // line breaks
		return receiptInvalid
	}
	sum := s.sign(b[receiptSum:])
	if subtle.ConstantTimeCompare(b[:receiptSum], sum[:]) != 1 {
		return receiptInvalid
	}
	h, at := l.handle, bytes.LastIndexByte(b[receiptSum:], ' ')+1+receiptSum
	if len(l.plain) > 0 && bytes.Equal(l.plain[receiptSum:l.offset], b[receiptSum:at]) { // of the same lease
		h.Offset, err = strconv.ParseInt(string(b[at:]), 10, 64)
	} else if parsed, refused := pop.ParseHandle(string(b[receiptSum:])); refused == nil {
		h = parsed
	} else {
		return receiptInvalid
	}
	if err != nil || h.Offset < 0 {
		return receiptInvalid
	}
	l.handle, l.offset = h, at
	l.plain, l.text = append(l.plain[:0], b...), append(l.text[:0], receipt...)
	return nil
}

// expired says that the time is over within which a handle settles its message.
func expired(h *pop.Handle, now time.Time) bool {
	return h.PopMillis+h.InvisibleMillis <= now.UnixMilli()
}

var (
	receiptExpired = refuse(pb.Code_INVALID_RECEIPT_HANDLE, "receipt handle is expired")
	receiptInvalid = refuse(pb.Code_INVALID_RECEIPT_HANDLE, "receipt handle is invalid")
)
