-- The index of keys and message IDs. A row says that a name with this hash occurs in a block of one queue's offsets.
-- IDs are indexed without their last digits, so the IDs that a producer makes within seconds share a row.
--
-- A row with the hash 0 says that messages up to its minute may be missing from the index. The last statement writes one
-- for the messages that are older than the views.

CREATE TABLE IF NOT EXISTS {{.DB}}.places {{.OnCluster}} (
    hash     UInt64 CODEC(T64, ZSTD(1)),
    topic    LowCardinality(String),
    minute   DateTime('UTC') CODEC(T64, ZSTD(1)),
    queue_id Int32 CODEC(T64, ZSTD(1)),
    block    Int64 CODEC(T64, ZSTD(1))
) ENGINE = {{engine "MergeTree"}}
PARTITION BY toDate(minute)
ORDER BY hash
{{ttl "minute + 60"}}
{{settings}};

CREATE MATERIALIZED VIEW IF NOT EXISTS {{.DB}}.places_of_keys {{.OnCluster}} TO {{.DB}}.places AS
SELECT arrayJoin(arrayMap(k -> {{nameHash "k"}}, keys)) AS hash, topic,
    toStartOfMinute(toDateTime(appended, 'UTC')) AS minute, queue_id, {{blockOf "queue_offset"}} AS block
FROM {{.DB}}.messages;

CREATE MATERIALIZED VIEW IF NOT EXISTS {{.DB}}.places_of_ids {{.OnCluster}} TO {{.DB}}.places AS
SELECT DISTINCT {{idHash "id"}} AS hash, topic,
    toStartOfMinute(toDateTime(appended, 'UTC')) AS minute, queue_id, {{blockOf "queue_offset"}} AS block
FROM {{.DB}}.messages;

INSERT INTO {{.DB}}.places (minute) SELECT toDateTime(max(appended), 'UTC') FROM {{.DB}}.messages HAVING count() > 0;
