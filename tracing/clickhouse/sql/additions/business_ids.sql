-- The index of business IDs. business_ids.go describes the two columns, and unindexed.go the rows of places whose hash is
-- a state.

ALTER TABLE {{.DB}}.messages {{.OnCluster}}
    ADD COLUMN IF NOT EXISTS id_hashes Array(Int64) CODEC(T64, ZSTD(1)),
    ADD COLUMN IF NOT EXISTS id_shape LowCardinality(String);

CREATE MATERIALIZED VIEW IF NOT EXISTS {{.DB}}.places_of_business_ids {{.OnCluster}} TO {{.DB}}.places AS
SELECT toUInt64(arrayJoin(id_hashes)) AS hash, topic,
    toStartOfMinute(toDateTime(appended, 'UTC')) AS minute, queue_id, {{blockOf "queue_offset"}} AS block
FROM {{.DB}}.messages;

-- One row stands for all messages that are older than the next view. Other shards may have messages even if this one has
-- none, unless the database is so new that it has no Distributed tables.
INSERT INTO {{.DB}}.places (hash, minute)
{{if sharded}}SELECT {{stateMarks}}, now() FROM system.tables WHERE database = '{{.DB}}' AND name = 'messages_all'
{{else}}SELECT {{stateMarks}}, toDateTime(max(appended), 'UTC') FROM {{.DB}}.messages HAVING count() > 0
{{end}}    AND (SELECT count() FROM system.tables WHERE database = '{{.DB}}' AND name = 'places_of_id_states') = 0;

CREATE MATERIALIZED VIEW IF NOT EXISTS {{.DB}}.places_of_id_states {{.OnCluster}} TO {{.DB}}.places AS
SELECT toUInt64({{stateMarks}} + reinterpretAsUInt64(substring(toString(shape), 1, {{headBytes}}))) AS hash,
    if(real != '' AND timing IN ('parked', 'rolled', 'half', 'discarded'), real, stored) AS topic, minute
FROM (SELECT DISTINCT id_shape AS shape, topic AS stored, real_topic AS real, timing, toStartOfMinute(toDateTime(appended, 'UTC')) AS minute
    FROM {{.DB}}.messages);
