package clickhouse

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"github.com/contrailmq/contrail/tracing/clickhouse/internal/col"
	"github.com/contrailmq/contrail/tracing/clickhouse/internal/expr"
	"github.com/contrailmq/contrail/tracing/recent"
)

// A heldTable is a table whose newest rows are in the shippers' memory.
type heldTable struct {
	name string
	at   expr.Time // divides the rows between the store and memory, and assigns them to cells
}

var (
	messageRows    = &heldTable{"messages", col.Appended}
	deliveryRows   = &heldTable{"deliveries", col.Sent}
	settlementRows = &heldTable{"settlements", col.At}
	stepRows       = &heldTable{"steps", col.Recorded}
	eventRows      = &heldTable{"happenings", col.At}

	heldTables = []*heldTable{messageRows, deliveryRows, settlementRows, stepRows, eventRows}

	// No shipper holds the reports of applications. Read them through snapshot.ofReports.
	attemptRows = &heldTable{AttemptsTable, col.Recorded}
)

// A scan selects rows of one table; see snapshot.read.
type scan struct {
	table    *heldTable
	from, to int64 // the range of the table's time column
	where    expr.Bool
	order    order
	limit    int // 0 for none

	// hint helps the server to skip stored rows that do not match. It applies only to the time before the view's cut, and is False if
	// no row of that time matches.
	hint expr.Bool
	// having, storedOrder and storedLimit are the SQL after HAVING, ORDER BY and LIMIT. They are not applied to the rows in memory,
	// so use them only to drop rows that the caller does not need.
	having, storedOrder, storedLimit string

	streams bool // see statement
	cells   bool // the table has a projection with the scan's columns and aggregates
	few     bool // the limit is rarely reached, so it is cheaper to sort in Go; see list
}

// between returns a scan for the rows of a time range that match all conditions.
func (t *heldTable) between(from, to int64, where ...expr.Bool) scan {
	return scan{table: t, from: from, to: to, where: expr.And(where...), hint: expr.True}
}

// since is like between for a range without an end.
func (t *heldTable) since(from int64, where ...expr.Bool) scan {
	return t.between(from, recent.Never, where...)
}

// where is like between for all times.
func (t *heldTable) where(where ...expr.Bool) scan { return t.since(0, where...) }

func (q scan) and(where ...expr.Bool) scan {
	q.where = expr.And(q.where, expr.And(where...))
	return q
}

func (q scan) narrowed(hint expr.Bool) scan {
	q.hint = expr.And(q.hint, hint)
	return q
}

// first selects the first rows in an order. A limit of 0 selects all.
func (q scan) first(limit int, o order) scan {
	q.order, q.limit = o, limit
	return q
}

// atMost is like first for a limit that only guards against an unusual number of rows.
func (q scan) atMost(limit int, o order) scan {
	q.few = true
	return q.first(limit, o)
}

// best makes the server return only the first groups of an aggregating scan, in an order in SQL. The caller must still combine, sort
// and limit the results, because each row in memory is visited.
func (q scan) best(groups int, order string) scan {
	q.storedOrder, q.storedLimit = order, strconv.Itoa(groups)
	return q
}

func (q scan) streamed() scan {
	q.streams = true
	return q
}

// fromTotals reads the whole cells of the range from a projection, and individual rows only for the partial cells at its ends.
func (q scan) fromTotals() scan {
	q.cells = true
	return q
}

// An order sorts rows by up to three numbers, and then optionally by their broker group. The zero value does not sort.
type order struct {
	by                   []expr.Number
	byBroker, descending bool
}

func ascending(by ...expr.Number) order { return order{by: by} }

func oldestFirst(t expr.Time) order { return ascending(t.Raw()) }

func newestFirst(t expr.Time) order { return order{by: []expr.Number{t.Raw()}, descending: true} }

// A rank has the values by which a row is sorted.
type rank struct {
	numbers [3]int64
	broker  string
}

func (o *order) outputs(r *rank) (all []expr.Output) {
	for i, n := range o.by {
		all = append(all, n.To(&r.numbers[i]))
	}
	if o.byBroker {
		all = append(all, col.Broker.To(&r.broker))
	}
	return all
}

func (o *order) compare(a, b *rank) int {
	if o.descending {
		a, b = b, a
	}
	for i := range o.by {
		if a.numbers[i] != b.numbers[i] {
			return cmp.Compare(a.numbers[i], b.numbers[i])
		}
	}
	return strings.Compare(a.broker, b.broker)
}

func (o *order) sql() string {
	var keys []string
	for _, key := range o.outputs(&rank{}) {
		if o.descending {
			key.SQL += " DESC"
		}
		keys = append(keys, key.SQL)
	}
	return strings.Join(keys, ", ")
}

// condition returns the whole condition for the stored rows.
func (q scan) condition() expr.Bool {
	return expr.And(q.where, q.hint, q.table.at.Between(q.from, q.to))
}

// sql returns the query for some columns of the stored rows. A scan of totals must have no order and no limit.
func (q *scan) sql(columns ...expr.Output) string {
	var names, keys []string
	for _, c := range columns {
		names = append(names, c.SQL)
		if !c.Aggregate {
			keys = append(keys, c.SQL)
		}
	}
	var rest string
	switch aggregates := len(keys) < len(columns); {
	case aggregates && len(keys) == 0:
		rest = " HAVING count() > 0"
	case aggregates:
		rest = clause("GROUP BY", strings.Join(keys, ", ")) + clause("HAVING", q.having)
	}
	rest += clause("ORDER BY", cmp.Or(q.storedOrder, q.order.sql())) + clause("LIMIT", q.storedLimit)
	if q.limit > 0 {
		rest += fmt.Sprint(" LIMIT ", q.limit)
	}
	var parts []string
	for _, when := range q.periods() {
		parts = append(parts, fmt.Sprintf("SELECT %s FROM %s WHERE %s%s", strings.Join(names, ", "), tableParam(q.table.name),
			expr.And(q.where, q.hint, when).SQL, rest))
	}
	return strings.Join(parts, " UNION ALL ")
}

func clause(keyword, text string) string {
	if text == "" {
		return ""
	}
	return " " + keyword + " " + text
}
