-- Totals for cells of five seconds, as projections. The server keeps them in each part, and reads the rows instead where
-- a part is older than this migration. A query can use one only if it filters and groups by its keys and asks for its
-- aggregates, so the keys include those of the table's own order and those that a restriction needs.
--
-- The sum of the differences of hashes cancels out if ranges follow each other without a gap or an overlap.
--
-- Delta with ZSTD is slow to read. T64 must not follow Delta, because version 24.8 then fails every insert.

ALTER TABLE {{.DB}}.messages {{.OnCluster}}
    MODIFY COLUMN queue_offset CODEC(Delta(8), LZ4),
    MODIFY COLUMN position CODEC(T64, ZSTD(1));

ALTER TABLE {{.DB}}.messages {{.OnCluster}}
    ADD PROJECTION IF NOT EXISTS by_queue (
        SELECT topic, toStartOfMinute(appended), {{cell "appended"}}, broker, queue_id, store_key, timing, real_topic, origin_topic, pop_group,
            count(), min(queue_offset), max(queue_offset), sum(queue_offset), min(appended), max(appended), min(position), max(position)
        GROUP BY topic, toStartOfMinute(appended), {{cell "appended"}}, broker, queue_id, store_key, timing, real_topic, origin_topic, pop_group),
    ADD PROJECTION IF NOT EXISTS by_producer (
        SELECT toStartOfMinute(appended), {{cell "appended"}}, topic, producer_group, producer_client, producer_addr, timing, real_topic, origin_topic, pop_group, count()
        GROUP BY toStartOfMinute(appended), {{cell "appended"}}, topic, producer_group, producer_client, producer_addr, timing, real_topic, origin_topic, pop_group);

ALTER TABLE {{.DB}}.deliveries {{.OnCluster}}
    ADD PROJECTION IF NOT EXISTS by_consumer (
        SELECT toStartOfTenMinutes(sent), topic, group_name, toStartOfMinute(sent), {{cell "sent"}}, piece = 0, broker, queue_id,
            client, addr, language, version, protocol, subscription,
            countIf(messages > 0), sum(messages), sum(filtered), min(from_offset), max(to_offset), min(sent), max(sent),
            max(again_to > from_offset), sum(intHash32(to_offset) - intHash32(from_offset))
        GROUP BY toStartOfTenMinutes(sent), topic, group_name, toStartOfMinute(sent), {{cell "sent"}}, piece = 0, broker, queue_id,
            client, addr, language, version, protocol, subscription);

ALTER TABLE {{.DB}}.settlements {{.OnCluster}}
    ADD PROJECTION IF NOT EXISTS by_consumer (
        SELECT toStartOfTenMinutes(at), topic, group_name, toStartOfMinute(at), {{cell "at"}}, piece = 0, broker, queue_id, client, outcome,
            count(), sumIf(to_offset - from_offset, from_offset >= 0),
            sumIf(if(to_offset - from_offset > 64, to_offset - again_to, to_offset - from_offset), from_offset >= 0),
            argMin(from_offset, position), argMax(to_offset, position), min(position), max(position),
            min(from_offset), max(to_offset), min(at), max(at), sum(intHash32(to_offset) - intHash32(from_offset))
        GROUP BY toStartOfTenMinutes(at), topic, group_name, toStartOfMinute(at), {{cell "at"}}, piece = 0, broker, queue_id, client, outcome);
