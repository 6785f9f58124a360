package entry

import (
	"encoding/binary"
	"fmt"
)

// TxnDecision is how a transaction ended.
type TxnDecision uint8

// Values of TxnDecision.
const (
	TxnCommit    TxnDecision = 1 // the message was stored in its real topic
	TxnRollback  TxnDecision = 2
	TxnDiscarded TxnDecision = 3 // discarded: the message was moved to TRANS_CHECK_MAX_TIME_TOPIC
)

// TxnSource identifies what ended a transaction.
type TxnSource uint8

// Values of TxnSource.
const (
	TxnByProducer  TxnSource = 1 // the producer, on its own initiative (request code 37)
	TxnByCheck     TxnSource = 2 // the producer, in reply to a check (request code 37)
	TxnByLastCheck TxnSource = 3 // the broker, because the checks ran out or the message is too old
	TxnByAdmin     TxnSource = 4
)

// TxnEnd records the outcome of one transaction.
type TxnEnd struct {
	Offset   int64 // queue offset of the half message
	Position int64 // log position of the half message
	AtMillis int64 // time of the decision, by the leader's clock
	Decision TxnDecision
	How      TxnSource
	Client   string // ID of the client that decided, or ""
}

const txnEndSize = 8 + 8 + 8 + 1 + 1

// AppendTxnEnd appends the encoding of e to dst: offset 8, position 8, time 8, decision 1, how 1,
// client. A KindTxnEnd body is a sequence of these.
func AppendTxnEnd(dst []byte, e *TxnEnd) []byte {
	for _, v := range []int64{e.Offset, e.Position, e.AtMillis} {
		dst = binary.LittleEndian.AppendUint64(dst, uint64(v))
	}
	return appendString(append(dst, byte(e.Decision), byte(e.How)), e.Client)
}

// DecodeTxnEnds calls f for each decision of a KindTxnEnd body and stops at the first error.
func DecodeTxnEnds(b []byte, f func(*TxnEnd) error) error {
	for len(b) > 0 {
		if len(b) < txnEndSize {
			return fmt.Errorf("%w: transaction end record is too short (%d bytes)", ErrFormat, len(b))
		}
		e := TxnEnd{Offset: int64At(b, 0), Position: int64At(b, 8), AtMillis: int64At(b, 16),
			Decision: TxnDecision(b[24]), How: TxnSource(b[25])}
		if e.Decision < TxnCommit || e.Decision > TxnDiscarded || e.How < TxnByProducer || e.How > TxnByAdmin {
			return fmt.Errorf("%w: transaction end record has an invalid source %d or decision %d",
				ErrFormat, e.How, e.Decision)
		}
		var err error
		e.Client, b, err = takeString(b[txnEndSize:])
		if err != nil {
			return err
		}
		if err := f(&e); err != nil {
			return err
		}
	}
	return nil
}

// TxnCheck records that the broker asked a producer for the outcome of a transaction.
type TxnCheck struct {
	Offset   int64 // queue offset of the half message
	Position int64 // log position of the half message
	AtMillis int64 // time of the check, by the leader's clock
	Times    int32 // number of checks so far, including this one, or UncountedCheck
	Group    string
	Client   string // ID of the producer that was asked; "" if none of the group was connected
}

// UncountedCheck is the Times of a check that no producer received. Applying it changes nothing.
const UncountedCheck = 0

const txnCheckSize = 8 + 8 + 8 + 4

// AppendTxnCheck appends the encoding of c to dst: offset 8, position 8, time 8, check count 4,
// group, client. A KindTxnCheck body is a sequence of these.
func AppendTxnCheck(dst []byte, c *TxnCheck) []byte {
	dst = append32(appendInts(dst, c.Offset, c.Position, c.AtMillis), c.Times)
	return appendString(appendString(dst, c.Group), c.Client)
}

// DecodeTxnChecks calls f for each check of a KindTxnCheck body and stops at the first error.
func DecodeTxnChecks(b []byte, f func(*TxnCheck) error) error {
	for len(b) > 0 {
		if len(b) < txnCheckSize {
			return fmt.Errorf("%w: transaction check record is too short (%d bytes)", ErrFormat, len(b))
		}
		c := TxnCheck{Offset: int64At(b, 0), Position: int64At(b, 8), AtMillis: int64At(b, 16), Times: int32At(b, 24)}
		b = b[txnCheckSize:]
		for _, s := range []*string{&c.Group, &c.Client} {
			var err error
			*s, b, err = takeString(b)
			if err != nil {
				return err
			}
		}
		if err := f(&c); err != nil {
			return err
		}
	}
	return nil
}

func int64At(b []byte, at int) int64 { return int64(binary.LittleEndian.Uint64(b[at:])) }
