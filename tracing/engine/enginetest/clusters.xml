<!--
  Two clusters of two shards, for the engine of a test. A shard at tcp_port is the engine itself, which reads it without
  a connection. The embedded engine may not open connections at all, so the shard that is down has a malformed name,
  which fails to resolve without a DNS request.
-->
<clickhouse>
  <tcp_port>9000</tcp_port>
  <macros><shard>1</shard><replica>r1</replica></macros>
  <remote_servers>
    <sharded>
      <shard><replica><host>127.0.0.1</host><port>9000</port></replica></shard>
      <shard><replica><host>127.0.0.1</host><port>9000</port></replica></shard>
    </sharded>
    <degraded>
      <shard><replica><host>127.0.0.1</host><port>9000</port></replica></shard>
      <shard><replica><host>no..server</host><port>9000</port></replica></shard>
    </degraded>
  </remote_servers>
  <!--
    Tests drop tables that have expired rows. If the merge that deletes them is still queued, ClickHouse never frees its slot
    (pull request 111925). With the default of two slots, later tests would then wait in vain for their rows to expire.
  -->
  <merge_tree><max_number_of_merges_with_ttl_in_pool>1000</max_number_of_merges_with_ttl_in_pool></merge_tree>
</clickhouse>
