package main

import (
	"context"
	"crypto/md5"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// The generated trail models the steady load at its default rate, except that the analytics group falls behind. It
// belongs to a broker group that the node does not host, because the messages are not in the node's log.
const (
	filledBroker   = "broker-b"
	filledInterval = 40 // µs between messages
	filledPull     = 32
	filledRetry    = 100 // billing fails one in this many messages, once
	filledPace     = 0.92
	filledUnit     = 64_000 // after this many messages, every queue ends on a full pull
	// filledInsert is the number of messages in one part. To save time, parts have no bloom filters and are not
	// merged.
	filledInsert = 25 * filledUnit
)

// A filler generates the rows with queries that run inside the engine.
type filler struct {
	engine   *engine
	messages int64
	flow     bool  // whether paid orders lead to bookings
	begin    int64 // store time of message 0, in Unix microseconds
}

func (f *filler) storedAt(n int64) int64 { return f.begin + n*filledInterval }

func filledKey(n int64) string { return fmt.Sprintf("order-%.8x", md5.Sum(fmt.Append(nil, n))) }

// fill inserts the messages numbered [from, to), with their retries, deliveries and settlements.
func (f *filler) fill(ctx context.Context, from, to int64) error {
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(2)
	for ; from < to; from += filledInsert {
		statements := f.inserts(from, min(to, from+filledInsert))
		g.Go(func() error {
			for _, sql := range statements {
				if _, err := post(ctx, f.engine.readWrite, sql); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return g.Wait()
}

// messagesSQL generates the messages, plus a parked and a fired copy of each one that fails. n is the message's number,
// and m is the number of the message next to which a copy is stored.
const messagesSQL = `INSERT INTO contrail.messages (id, topic, tag, keys, type, queue_id, queue_offset, position, log_index, term,
	stored_bytes, body_bytes, body_sum, reconsume_times, producer_group, producer_client, producer_addr, language, version, protocol,
	broker, node, born, received, appended, synced, committed, acked, trace_in, parent_in, trace_flags, trace_carrier, store_key,
	origin_id, origin_topic, timing, real_topic, due) $settings
WITH intDiv(m, 50) AS entry, $begin + entry * 2000 + toInt64(intHash32(entry) % 500) AS t, $begin + n * $interval - 2000 AS made,
	toLowCardinality(toString(intDiv(n, 5) % 4)) AS sender, intDiv(n, $retry) AS retry, t + 600 + intHash32(entry + 1) % 900 AS durable
SELECT concat('0A00000', sender, '5877469B9B0E', hex(reverse(reinterpretAsFixedString(toUInt32(intDiv(made, 1000) - $month)))),
		hex(reverse(reinterpretAsFixedString(toUInt16(intDiv(n, 20) * 5 + n % 5))))),
	['orders', 'SCHEDULE_TOPIC_XXXX', '%RETRY%billing'][copy + 1], ['created', 'paid', 'shipped'][intHash32(n) % 3 + 1],
	[concat('order-', lower(hex(substring(MD5(toString(n)), 1, 8))))], 'normal', [n % $queues, 2, 0][copy + 1],
	if(copy = 0, intDiv(n, $queues), retry), m * 560 + copy * 10, entry, 1, 517 + intHash32(n) % 3, 200, bitOr(intHash32(n + 7), 0x80000000),
	copy > 0, 'shop', concat('10.0.0.1', sender, '@22647'), concat('10.0.0.1', sender, ':49032'), 'JAVA', 'V5_5_0', 'remoting',
	'$broker', 'node-1', $time(intDiv(made, 1000) * 1000), $time(t - 200 - intHash32(intDiv(m, 5)) % 1500), $time(t), $time(durable),
	$time(durable + 20), $time(durable + 60), reinterpretAsFixedString(bitShiftLeft(toUInt128(intHash64(n + 1)), 64) + intHash64(-n)),
	reinterpretAsFixedString(intHash64(n + 0x4000000000)), 1, 'traceparent', '7F00000100002A9F',
	if(copy = 0, '', concat('7F00000100002A9F', leftPad(hex(n * 560), 16, '0'))), if(copy = 0, '', 'orders'),
	['', 'parked', 'fired'][copy + 1], if(copy = 0, '', '%RETRY%billing'), $time(if(copy = 0, 0, t + if(copy = 1, 10000000, 0)))
FROM (
	SELECT toInt64(number) AS n, n AS m, 0 AS copy FROM numbers($from, $count)
	UNION ALL
	SELECT $failed AS n, toInt64((number + 1) * $retry + if(copy = 1, 600, 250600)), arrayJoin([1, 2]) AS copy FROM $retries)`

// bookingsSQL generates a booking for all but one in 200 of the paid orders, while the group shipping holds the order.
const bookingsSQL = `INSERT INTO contrail.messages (id, topic, keys, type, queue_offset, position, producer_group, producer_client, broker, node,
	appended, store_key) $settings
SELECT concat('B0', leftPad(hex(n), 30, '0')), 'bookings', [concat('order-', lower(hex(substring(MD5(toString(n)), 1, 8))))], 'normal', n,
	n * 560 + 30, 'shipping-out', '10.0.1.0@out', '$broker', 'node-1',
	$time($begin + (intDiv(n, $queues * $pull) + 1) * $queues * $pull * $interval + 10000), '7F00000100002A9F'
FROM (SELECT toInt64(number) AS n FROM numbers($from, $count)) WHERE intHash32(n) % 3 = 1 AND n % 200 != 0`

// pullsSQL has one row for each pull of each group. A retry topic is read five messages at a time.
const pullsSQL = `(
	SELECT 'orders' AS topic, toInt32(number % $queues) AS queue, toInt64(intDiv(number, $queues) * $pull) AS first, first + $pull AS next,
		arrayJoin(['billing', 'shipping', 'analytics']) AS reader,
		$begin + toInt64(next * $queues * $interval / if(reader = 'analytics', $pace, 1)) + 3000 + intHash32(number) % 900 AS t
	FROM numbers($from / $pull, $count / $pull) WHERE t < $end
	UNION ALL
	SELECT '%RETRY%billing', 0, toInt64(number * 5) AS first, first + 5, 'billing', $begin + ((first + 5) * $retry + 250700) * $interval
	FROM numbers($from / $retry / 5, $count / $retry / 5))`

const deliveriesSQL = `INSERT INTO contrail.deliveries (broker, topic, queue_id, from_offset, to_offset, again_to, bucket, piece,
	group_name, client, addr, language, version, protocol, node, requested, sent, messages, bytes, attempt, subscription) $settings
SELECT '$broker', topic, queue, first, next, first, arrayJoin(range(intDiv(first, 256), intDiv(next - 1, 256) + 1)) AS b, b - intDiv(first, 256),
	reader, concat('10.0.1.', toString(queue % 2), '@', reader), '10.0.1.9:48966', 'JAVA', 'V5_5_0', 'remoting', 'node-1',
	$time(t - 100 - intHash32(t) % 200), $time(t), next - first, (next - first) * 518, 1, '*'
FROM ` + pullsSQL

const settlementsSQL = `INSERT INTO contrail.settlements (broker, topic, queue_id, from_offset, to_offset, again_to, bucket, piece,
	group_name, client, node, outcome, at, position) $settings
SELECT '$broker', topic, queue, first, next, first, arrayJoin(range(intDiv(first, 256), intDiv(next - 1, 256) + 1)) AS b, b - intDiv(first, 256),
	reader, concat('10.0.1.', toString(queue % 2), '@', reader), 'node-1', outcome, $time(t), intDiv(t - $begin, $interval) * 560
FROM (
	SELECT topic, queue, first, next, reader, 'acknowledged' AS outcome, pulled.t + 20000 AS t FROM ` + pullsSQL + ` AS pulled
	UNION ALL
	SELECT 'orders', toInt32(($failed AS n) % $queues), intDiv(n, $queues), intDiv(n, $queues) + 1, 'billing', 'sent-back',
		$begin + (intDiv(n, $queues * $pull) + 1) * $queues * $pull * $interval + 5000 FROM $retries)`

func (f *filler) inserts(from, to int64) []string {
	begin := time.UnixMicro(f.begin).UTC()
	var pairs []string
	for _, v := range []struct {
		name  string
		value any
	}{
		{"settings", "SETTINGS max_threads = 1, min_insert_block_size_rows = 2000000, min_insert_block_size_bytes = 0, max_memory_usage = 0," +
			" exclude_materialize_skip_indexes_on_insert = 'by_id, by_key, by_trace'"},
		{"failed", fmt.Sprintf("toInt64(number * %[1]d + intHash32(number) %% %[1]d)", filledRetry)},
		{"retries", fmt.Sprintf("numbers(%d, %d)", from/filledRetry, (to-from)/filledRetry)},
		{"from / $pull", from / filledPull}, {"count / $pull", (to - from) / filledPull},
		{"from / $retry / 5", from / filledRetry / 5}, {"count / $retry / 5", (to - from) / filledRetry / 5},
		{"from", from}, {"count", to - from}, {"begin", fmt.Sprintf("toInt64(%d)", f.begin)}, {"end", f.storedAt(f.messages) + 1e6},
		{"month", time.Date(begin.Year(), begin.Month(), 1, 0, 0, 0, 0, time.UTC).UnixMilli()},
		{"interval", filledInterval}, {"queues", steadyQueues}, {"pull", filledPull}, {"retry", filledRetry}, {"pace", filledPace},
		{"broker", filledBroker}, {"time", "fromUnixTimestamp64Micro"},
	} {
		pairs = append(pairs, "$"+v.name, fmt.Sprint(v.value))
	}
	r := strings.NewReplacer(pairs...)
	all := []string{r.Replace(messagesSQL), r.Replace(deliveriesSQL), r.Replace(settlementsSQL)}
	if f.flow {
		all = append(all, r.Replace(bookingsSQL))
	}
	return all
}
