package clickhouse

import (
	"context"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/ClickHouse/clickhouse-go/v2/lib/driver"

	"github.com/contrailmq/contrail/tracing/recent"
)

// bytesPerCounted estimates the memory that Reload needs for each unit of the rollup's count column.
const bytesPerCounted = 200

// Reload returns all stored rows from a time on, for a recent.Buffer. It starts later than fromMicros if the rows would take more than about
// maxBytes. The caller must be the only writer of the store.
func (s *Store) Reload(ctx context.Context, fromMicros int64, maxBytes int) (_ recent.Block, from int64, err error) {
	r, ctx := s.own(), forWriter(ctx)
	var minute, count int64
	budget, full := int64(maxBytes/bytesPerCounted), false
	err = r.stream(ctx, visiting(&count, []any{&minute, &count}, func(*int64) error {
		budget -= count
		if budget < 0 && !full {
			fromMicros, full = minute*1e6+minuteMicros, true
		}
		return nil
	}), fmt.Sprintf("SELECT minute, sum(count) FROM %s WHERE minute >= %d GROUP BY minute ORDER BY minute DESC", minutesTable,
		fromMicros/minuteMicros*60))
	b := NewBlock()
	for i := 0; err == nil && i < len(heldTables); i++ {
		t := b.table(heldTables[i].name)
		err = r.stream(ctx, func(rows driver.Rows) error {
			if t.rows%1000 == 0 && b.Bytes() > 2*maxBytes { // the rollup does not count events and repeated pieces
				return fmt.Errorf("the rows since %s take more than %d bytes", timestamp(fromMicros), 2*maxBytes)
			}
			return t.addRow(rows.(*nativeRows))
		}, fmt.Sprintf("SELECT %s FROM %s WHERE %s", t.columns(), tableParam(t.name), heldTables[i].at.From(fromMicros).SQL))
	}
	return b, fromMicros, err
}

// addRow adds the current row of a result that has the table's columns.
func (t *table) addRow(rows *nativeRows) error {
	for i, f := range t.fields {
		if err := addValue(f.column, func(dest any) error { return rows.scanColumn(i, dest) }); err != nil {
			return err
		}
	}
	t.rows++
	return nil
}

// addValue adds the value that scan stores in a variable of the right type.
func addValue(to column, scan func(dest any) error) (err error) {
	var text string
	switch c := to.(type) {
	case *stringColumn:
		err = scan(&text)
		c.put(text)
	case *dictColumn:
		err = scan(&text)
		c.put(text)
	case *mapColumn:
		var entries map[string]string
		err = scan(&entries)
		c.put(entries)
	case *arrayColumn:
		err = addList(c, scan)
	case *fixedColumn:
		if strings.HasPrefix(c.typ, "FixedString") {
			err = scan(&text)
			c.b = append(c.b, text...)
			break
		}
		var n uint64
		err = scan(&n)
		c.b = binary.LittleEndian.AppendUint64(c.b, n)[:len(c.b)+widths[c.typ]]
	}
	return err
}

func addList(c *arrayColumn, scan func(dest any) error) (err error) {
	var texts []string
	var numbers []int64
	switch items := c.of.(type) {
	case *stringColumn:
		err = scan(&texts)
		for _, text := range texts {
			items.put(text)
		}
	case *fixedColumn:
		err = scan(&numbers)
		for _, n := range numbers {
			items.int64(n)
		}
	}
	c.end(len(texts) + len(numbers))
	return err
}
