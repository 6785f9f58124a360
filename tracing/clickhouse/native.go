package clickhouse

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ClickHouse/ch-go/proto"
	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
)

// nativeRows reads a result in the Native format. The driver allocates for every string and array in every row, which
// costs more than the query does on the server. nativeRows allocates each dictionary string once per block, and nothing
// for an empty string or array.
type nativeRows struct {
	driver.Rows // nil; only the methods below may be called

	body      io.ReadCloser
	buffered  *bufio.Reader
	reader    *proto.Reader
	revision  int
	columns   []nativeColumn
	row, rows int
	err       error
}

// A nativeColumn holds the values of one column of a block.
type nativeColumn struct {
	proto.ColResult
	dictionary []string
}

func (s *Store) queryNative(ctx context.Context, sql string, args ...any) (driver.Rows, error) {
	body, err := s.conn.(formats).QueryFormat(ctx, "Native", sql, args...)
	if err != nil {
		return nil, err
	}
	buffered := bufio.NewReaderSize(body, 128<<10) // large enough that proto.NewReader does not add a second buffer
	s.mu.Lock()
	defer s.mu.Unlock()
	return &nativeRows{body: body, buffered: buffered, reader: proto.NewReader(buffered), revision: s.mu.revision}, nil
}

// Next implements driver.Rows.
func (r *nativeRows) Next() bool {
	for r.row++; r.row >= r.rows && r.err == nil; r.row = 0 {
		r.err = r.readBlock()
	}
	return r.err == nil
}

var errEndOfResult = errors.New("end of the result")

func (r *nativeRows) readBlock() error {
	_, err := r.buffered.Peek(1)
	if err == io.EOF {
		return errEndOfResult
	}
	if err == nil && proto.FeatureBlockInfo.In(r.revision) {
		err = new(proto.BlockInfo).Decode(r.reader)
	}
	var columns int
	if err == nil {
		columns, err = r.reader.Int()
	}
	if err == nil {
		r.rows, err = r.reader.Int()
	}
	for i := 0; err == nil && i < columns; i++ {
		if i == len(r.columns) {
			r.columns = append(r.columns, nativeColumn{})
		}
		err = r.columns[i].read(r.reader, r.rows, r.revision)
	}
	if err != nil { // a server that fails in the middle of a block appends its exception
		if _, cause := io.CopyN(io.Discard, r.body, 1<<20); cause != nil && cause != io.EOF {
			return cause
		}
	}
	return err
}

func (c *nativeColumn) read(r *proto.Reader, rows, revision int) error {
	_, err := r.Str() // the name
	if err != nil {
		return err
	}
	kind, err := r.Str()
	if err == nil && proto.FeatureCustomSerialization.In(revision) {
		var custom bool
		if custom, err = r.Bool(); custom {
			kind += " in a custom serialization"
			c.ColResult = nil
		}
	}
	if err == nil && c.ColResult == nil {
		c.ColResult, err = newColumn(kind)
	}
	if err != nil || rows == 0 {
		return err
	}
	c.Reset()
	if s, ok := c.ColResult.(proto.StateDecoder); ok {
		err = s.DecodeState(r)
	}
	if err == nil {
		err = c.DecodeColumn(r, rows)
	}
	if coded, ok := c.ColResult.(*proto.ColLowCardinalityRaw); ok && err == nil {
		words := coded.Index.(*proto.ColStr)
		c.dictionary = c.dictionary[:0]
		for i := range words.Rows() {
			c.dictionary = append(c.dictionary, words.Row(i))
		}
	}
	return err
}

func newColumn(kind string) (proto.ColResult, error) {
	if strings.HasPrefix(kind, "DateTime64(6") {
		kind = "Int64"
	}
	switch kind {
	case "Int64", "UInt64":
		return new(proto.ColInt64), nil
	case "Int32":
		return new(proto.ColInt32), nil
	case "UInt32", "DateTime", "DateTime('UTC')":
		return new(proto.ColUInt32), nil
	case "UInt16":
		return new(proto.ColUInt16), nil
	case "UInt8", "Bool":
		return new(proto.ColUInt8), nil
	case "String":
		return new(proto.ColStr), nil
	case "FixedString(8)":
		return &proto.ColFixedStr{Size: 8}, nil
	case "FixedString(16)":
		return &proto.ColFixedStr{Size: 16}, nil
	case "LowCardinality(String)":
		return &proto.ColLowCardinalityRaw{Index: new(proto.ColStr)}, nil
	case "Array(String)":
		return new(proto.ColStr).Array(), nil
	case "Array(Int64)", "Array(UInt64)":
		return new(proto.ColInt64).Array(), nil
	case "Map(String, String)":
		return proto.NewMap(new(proto.ColStr), new(proto.ColStr)), nil
	}
	return nil, fmt.Errorf("cannot read a column of type %.100q", kind)
}

// Scan implements driver.Rows.
func (r *nativeRows) Scan(fields ...any) error {
	if len(fields) != len(r.columns) {
		return fmt.Errorf("got %d columns, want %d", len(r.columns), len(fields))
	}
	for i, field := range fields {
		if err := r.scanColumn(i, field); err != nil {
			return err
		}
	}
	return nil
}

func (r *nativeRows) scanColumn(i int, field any) error {
	if i >= len(r.columns) {
		return fmt.Errorf("got %d columns, want at least %d", len(r.columns), i+1)
	}
	if c := &r.columns[i]; !c.scan(r.row, field) {
		return fmt.Errorf("cannot scan column %d of type %s into %T", i+1, c.Type(), field)
	}
	return nil
}

func (c *nativeColumn) scan(row int, field any) bool {
	switch values := c.ColResult.(type) {
	case *proto.ColInt64:
		return expr.SetNumber(field, (*values)[row])
	case *proto.ColInt32:
		return expr.SetNumber(field, int64((*values)[row]))
	case *proto.ColUInt32:
		return expr.SetNumber(field, int64((*values)[row]))
	case *proto.ColUInt16:
		return expr.SetNumber(field, int64((*values)[row]))
	case *proto.ColUInt8:
		return expr.SetNumber(field, int64((*values)[row]))
	case *proto.ColStr:
		return assign(field, values.Row(row))
	case *proto.ColFixedStr:
		return assign(field, string(values.Row(row)))
	case *proto.ColArr[string]:
		return assign(field, values.RowAppend(row, []string{}))
	case *proto.ColArr[int64]:
		return assign(field, values.RowAppend(row, []int64{}))
	case *proto.ColMap[string, string]:
		return assign(field, values.Row(row))
	case *proto.ColLowCardinalityRaw:
		var code int
		switch values.Key {
		case proto.KeyUInt8:
			code = int(values.Keys8[row])
		case proto.KeyUInt16:
			code = int(values.Keys16[row])
		case proto.KeyUInt32:
			code = int(values.Keys32[row])
		default:
			code = int(values.Keys64[row])
		}
		return code >= 0 && code < len(c.dictionary) && assign(field, c.dictionary[code])
	}
	return false
}

func assign[T any](field any, value T) bool {
	p, ok := field.(*T)
	if ok {
		*p = value
	}
	return ok
}

// Err implements driver.Rows.
func (r *nativeRows) Err() error {
	if r.err == errEndOfResult {
		return nil
	}
	return r.err
}

// Close implements driver.Rows.
func (r *nativeRows) Close() error { return r.body.Close() }
