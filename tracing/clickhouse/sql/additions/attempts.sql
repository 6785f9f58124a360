-- The reports of applications about the calls of their handlers; see trail.AttemptRow. The key starts with failed, so that a
-- search among the errors does not read the many rows without one.

CREATE TABLE IF NOT EXISTS {{.DB}}.attempts {{.OnCluster}} (
    id            String CODEC(ZSTD(1)),
    topic         LowCardinality(String),
    group_name    LowCardinality(String),
    may_be        LowCardinality(String),
    client        LowCardinality(String),
    service       LowCardinality(String),
    version       LowCardinality(String),
    host          LowCardinality(String),
    ip            LowCardinality(String),
    reported_by   LowCardinality(String),
    pid           Int64 CODEC(T64, ZSTD(1)),
    process       UInt64 CODEC(ZSTD(1)),
    trace_high    UInt64 CODEC(NONE),
    trace_low     UInt64 CODEC(NONE),
    span          UInt64 CODEC(NONE),
    spans         Array(UInt64),
    at            DateTime64(6, 'UTC') CODEC(Delta(8), ZSTD(1)),
    recorded      DateTime64(6, 'UTC') CODEC(Delta(8), ZSTD(1)),
    duration      Int64 CODEC(T64, ZSTD(1)),
    call          LowCardinality(String),
    call_duration Int64 CODEC(T64, ZSTD(1)),
    failed        UInt8 CODEC(ZSTD(1)),
    error_id      LowCardinality(String),
    error_source  LowCardinality(String),
    error_type    LowCardinality(String),
    error_place   LowCardinality(String),
    error_message String CODEC(ZSTD(1)),
    error_detail  String CODEC(ZSTD(1)),
    error_stack   String CODEC(ZSTD(1)),
    error_at      DateTime64(6, 'UTC') CODEC(Delta(8), ZSTD(1)),
    INDEX by_time recorded TYPE minmax GRANULARITY 1
) ENGINE = {{engine "MergeTree"}}
PARTITION BY toDate(recorded)
ORDER BY (failed, id)
{{ttl "recorded"}}
{{settings}};
