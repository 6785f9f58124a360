# Made of the table in alerts/rules by `go generate ./alerts/prometheus`. docs/runbook.md tells what to do, docs/monitoring.md how to set it up.
groups:
  - name: contrail-recorded
    rules:
      - record: cluster:contrail_send_errors:ratio_rate5m
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[5m]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[5m]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[5m])) > 0)
      - record: cluster:contrail_send_errors:ratio_rate30m
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[30m]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[30m]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[30m])) > 0)
      - record: cluster:contrail_send_errors:ratio_rate1h
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[1h]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[1h]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[1h])) > 0)
      - record: cluster:contrail_send_errors:ratio_rate2h
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[2h]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[2h]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[2h])) > 0)
      - record: cluster:contrail_send_errors:ratio_rate6h
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[6h]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[6h]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[6h])) > 0)
      - record: cluster:contrail_send_errors:ratio_rate1d
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[1d]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[1d]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[1d])) > 0)
      - record: cluster:contrail_send_errors:ratio_rate3d
        expr: |-
          (
            sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*",response_code=~"system_error|system_busy|flush_disk_timeout|slave_not_available|flush_slave_timeout|service_not_available|flow_control|too_many_requests|internal_.*|ha_not_available|proxy_timeout|.*_persistence_timeout"}[3d]))
            or 0 * sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[3d]))
          )
          / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[3d])) > 0)
      - record: cluster:contrail_sends_slow:ratio_rate5m
        expr: |-
          1 - sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_bucket{request_code=~"send_.*",le=~"100(\\.0)?"}[5m]))
            / (sum by (cluster) (rate(rocketmq_rpc_latency_milliseconds_count{request_code=~"send_.*"}[5m])) > 0)
  - name: contrail
    rules:
      - alert: ContrailUnreadDeleted
        expr: sum by (cluster, consumer_group) (increase(contrail_group_deleted_unread_total[15m])) > 0
        labels:
          alarm: unread-deleted
          severity: critical
        annotations:
          description: Retention deleted these messages before the group consumed them. They are lost to the group. Find the queues and offsets in the overview's events, and have the producer send the messages again.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#unread-deleted
          summary: 'Messages that retention deleted before {{ $labels.consumer_group }} acknowledged them: {{ printf "%.0f" $value }} (alarm above 0 in 15m)'
      - alert: ContrailUnreadDeletedSoon
        expr: |-
          min by (cluster, consumer_group) (contrail_group_deletion_seconds) < 14400
          and on (cluster, consumer_group)
          min by (cluster, consumer_group) (contrail_group_deletion_seconds)
            < max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds) / 1000
        for: 2m
        labels:
          alarm: unread-deleted-soon
          severity: critical
        annotations:
          description: The group is so far behind that its oldest unread message has used more than half of its retention time. If the group cannot catch up in time, raise log.keepFor (and log.keepBytes) on all nodes. Then find out why it is behind.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#unread-deleted-soon
          summary: Messages that {{ $labels.consumer_group }} has not acknowledged will be deleted in {{ $value | humanizeDuration }} (alarm below 4h)
      - alert: ContrailGroupOffline
        expr: |-
          sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false"}) > 0
          and on (cluster, consumer_group)
          max by (cluster, consumer_group) (contrail_group_members) == 0
        for: 2m
        labels:
          alarm: group-offline
          severity: critical
        annotations:
          description: All consumers of the group have stopped or cannot reach the brokers. Start the consumers, or check their logs for why they cannot connect.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-offline
          summary: 'No consumer of {{ $labels.consumer_group }} is connected; messages that wait for it: {{ printf "%.0f" $value }} (alarm above 0)'
      - alert: ContrailGroupStalled
        expr: |-
          sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false"}) > 0
          and on (cluster, consumer_group)
          min by (cluster, consumer_group) (contrail_group_idle_seconds) > 300
          and on (cluster, consumer_group)
          max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000 > 300
        for: 5m
        labels:
          alarm: group-stalled
          severity: critical
        annotations:
          description: The consumers are stuck on their current messages, never acknowledge them, or take more than ten minutes per message. Get a consumer's stack traces on the Clients page to see where it is stuck.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-stalled
          summary: 'The consumers of {{ $labels.consumer_group }} are connected and acknowledged no message for 5m; not acknowledged: {{ printf "%.0f" $value }} (alarm above 0)'
      - alert: ContrailGroupLate
        expr: |-
          max by (cluster, consumer_group) (rocketmq_consumer_lag_latency_milliseconds{is_system="false"}) / 1000 > 300
          and on (cluster, consumer_group)
          max by (cluster, consumer_group) (contrail_group_members) > 0
        for: 3m
        labels:
          alarm: group-late
          severity: major
        annotations:
          description: The consumers are slower than the producers, or one message is blocking a queue. Check on the group's page whether one queue is behind or all are.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-late
          summary: The oldest message that {{ $labels.consumer_group }} has not acknowledged is {{ $value | humanizeDuration }} old (alarm above 5m)
      - alert: ContrailGroupFallsBehind
        expr: |-
          deriv(
            sum by (cluster, consumer_group) (rocketmq_consumer_lag_messages{is_system="false",consumer_group!="_other"})[30m:1m]
          ) > 1
        for: 10m
        labels:
          alarm: group-falls-behind
          severity: warning
        annotations:
          description: Messages arrive faster than the group consumes them. Look up the cause on the group's page. Add consumers only if arrivals rose, processing did not slow down, and there are more queues than consumers.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-falls-behind
          summary: The backlog of {{ $labels.consumer_group }} grows by {{ $value | humanize }} messages a second (alarm above 1)
      - alert: ContrailOrderedQueueBlocked
        expr: max by (cluster, consumer_group, topic) (contrail_group_blocked_seconds) > 60
        for: 1m
        labels:
          alarm: ordered-queue-blocked
          severity: critical
        annotations:
          description: One message is not being consumed, and all later messages in its queue are waiting. The group's page shows the message, the client that holds it, and how many messages are waiting.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#ordered-queue-blocked
          summary: A queue of {{ $labels.topic }} stands still for {{ $labels.consumer_group }} since {{ $value | humanizeDuration }} (alarm above 1m)
      - alert: ContrailSubscriptionsDiffer
        expr: min by (cluster, consumer_group) (contrail_group_subscriptions_consistent) == 0
        for: 5m
        labels:
          alarm: subscriptions-differ
          severity: major
        annotations:
          description: RocketMQ still assigns each queue to one consumer, so some messages never reach a consumer that wants them. Compare the subscriptions on the group's page, and deploy the same version to all consumers.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#subscriptions-differ
          summary: Members of {{ $labels.consumer_group }} have not the same subscriptions
      - alert: ContrailClientIdShared
        expr: max by (cluster, consumer_group) (contrail_group_shared_client_ids) > 0
        for: 2m
        labels:
          alarm: client-id-shared
          severity: major
        annotations:
          description: Queues are assigned by client ID, so both processes take the same queues and each message is consumed twice. The Clients page lists both with their addresses. Give each process its own instance name.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#client-id-shared
          summary: 'Client IDs of {{ $labels.consumer_group }} that two processes use: {{ printf "%.0f" $value }}'
      - alert: ContrailOrderNotKept
        expr: max by (cluster, consumer_group) (contrail_group_unordered_topics) > 0
        for: 5m
        labels:
          alarm: order-not-kept
          severity: warning
        annotations:
          description: Messages of one message group may be consumed concurrently or out of order. Make the group ordered (group create --ordered, or an orderly listener), or make the topic NORMAL.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#order-not-kept
          summary: 'FIFO topics that {{ $labels.consumer_group }} does not consume in order: {{ printf "%.0f" $value }}'
      - alert: ContrailManyRetries
        expr: |-
          sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total{is_retry="true"}[10m]))
            / sum by (cluster, consumer_group) (rate(rocketmq_messages_out_total[10m])) > 0.05
        for: 15m
        labels:
          alarm: many-retries
          severity: warning
        annotations:
          description: Consumers are failing, or exceed the time that they have for a message. Open a message of the group's retry topic. Its timeline shows how often it failed and at which client.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/groups/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#many-retries
          summary: '{{ $value | humanizePercentage }} of what {{ $labels.consumer_group }} gets are retries (alarm above 5%)'
      - alert: ContrailDeadLetters
        expr: sum by (cluster, consumer_group) (increase(contrail_group_dead_letters_total[15m])) > 0
        labels:
          alarm: dead-letters
          severity: major
        annotations:
          description: These messages used all of the group's retries and will not be delivered again automatically. Open one to see each attempt. Resend them once the cause is fixed.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/dlq/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#dead-letters
          summary: 'Messages that {{ $labels.consumer_group }} gave up in 15m: {{ printf "%.0f" $value }} (alarm above 0)'
      - alert: ContrailManyDeadLetters
        expr: sum by (cluster, consumer_group) (rate(contrail_group_dead_letters_total[5m])) * 60 > 10
        for: 5m
        labels:
          alarm: many-dead-letters
          severity: critical
        annotations:
          description: A dependency of the consumers is down, or one of their versions cannot read the messages. Check what the dead letters share. If every message fails, stop the consumers until the cause is fixed, because undelivered messages are not dead-lettered.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/dlq/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#many-dead-letters
          summary: '{{ $labels.consumer_group }} gives up {{ $value | humanize }} messages a minute (alarm above 10)'
      - alert: ContrailDeadLettersExpire
        expr: min by (cluster, consumer_group) (contrail_group_dead_letters_deletion_seconds) < 86400
        labels:
          alarm: dead-letters-expire
          severity: warning
        annotations:
          description: These dead letters were not resent or exported, and retention is about to delete them. Resend or export the ones that you still need.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/dlq/{{ $labels.consumer_group | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#dead-letters-expire
          summary: The oldest dead letter of {{ $labels.consumer_group }} will be deleted in {{ $value | humanizeDuration }} (alarm below 24h)
      - alert: ContrailHalfMessageOld
        expr: max by (cluster) (contrail_transactions_oldest_age_seconds) > 180
        for: 1m
        labels:
          alarm: half-message-old
          severity: major
        annotations:
          description: Its producers are gone or do not respond to transaction checks. The message is not delivered and will eventually be discarded. Find the producer group on the Transactions page, and start one of its producers.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/transactions'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#half-message-old
          summary: The oldest half message waits since {{ $value | humanizeDuration }} for its producer's decision (alarm above 3m)
      - alert: ContrailTransactionGivenUp
        expr: |-
          max by (cluster) (contrail_transactions_total{outcome="given_up"})
            - max by (cluster) (contrail_transactions_total{outcome="given_up"} offset 15m) > 0
        labels:
          alarm: transaction-given-up
          severity: major
        annotations:
          description: No producer decided these transactions within the allowed number of checks. The messages will not be delivered. Find them on the Transactions page, and check with the producers' owner which ones should have been sent.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/transactions?tab=parked'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#transaction-given-up
          summary: 'Half messages that were given up in 15m: {{ printf "%.0f" $value }} (alarm above 0)'
      - alert: ContrailScheduledLate
        expr: max by (cluster) (contrail_scheduled_late_seconds) > 5
        for: 2m
        labels:
          alarm: scheduled-late
          severity: major
        annotations:
          description: More messages are due at once than the broker can store, or its disk is slow. Retries are scheduled messages too. Check how many messages are due and how long log syncs take.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/scheduled'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#scheduled-late
          summary: The next scheduled message is {{ $value | humanizeDuration }} overdue (alarm above 5s)
      - alert: ContrailSendsFail
        expr: cluster:contrail_send_errors:ratio_rate5m > 0.005
        for: 3m
        labels:
          alarm: sends-fail
          severity: critical
        annotations:
          description: Brokers are rejecting messages or cannot store them. Errors caused by producers are not counted. Check on the overview that every broker group has a leader and no disk is full.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#sends-fail
          summary: '{{ $value | humanizePercentage }} of all sends fail (alarm above 0.5%)'
      - alert: ContrailSendsSlow
        expr: cluster:contrail_sends_slow:ratio_rate5m > 0.05
        for: 5m
        labels:
          alarm: sends-slow
          severity: major
        annotations:
          description: Log syncs are slow, or a majority of the replicas respond late. Compare the nodes' sync times. One slow disk out of three matters only where its node is the leader.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#sends-slow
          summary: '{{ $value | humanizePercentage }} of all sends take longer than 100ms (alarm above 5%)'
      - alert: ContrailSendObjectiveBurns
        expr: |-
          (cluster:contrail_send_errors:ratio_rate1h > 14.4 * 0.001 and cluster:contrail_send_errors:ratio_rate5m > 14.4 * 0.001)
          or
          (cluster:contrail_send_errors:ratio_rate6h > 6 * 0.001 and cluster:contrail_send_errors:ratio_rate30m > 6 * 0.001)
        labels:
          alarm: send-objective-burns
          severity: critical
        annotations:
          description: 'Sends are failing too often to meet the objective of 99.9% over 30 days. Look for other firing alerts: a missing leader, a full disk, or a node that is down.'
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#send-objective-burns
          summary: '{{ $value | humanizePercentage }} of all sends failed: at this pace 30 days'' allowance is gone within 5 days (objective 99.9%)'
      - alert: ContrailSendObjectiveLeaks
        expr: |-
          (cluster:contrail_send_errors:ratio_rate1d > 3 * 0.001 and cluster:contrail_send_errors:ratio_rate2h > 3 * 0.001)
          or
          (cluster:contrail_send_errors:ratio_rate3d > 1 * 0.001 and cluster:contrail_send_errors:ratio_rate6h > 1 * 0.001)
        labels:
          alarm: send-objective-leaks
          severity: warning
        annotations:
          description: A few sends fail all the time, or many fail for short periods. Check on the dashboard when sends fail and with which codes.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#send-objective-leaks
          summary: '{{ $value | humanizePercentage }} of all sends failed: at this pace 30 days'' allowance does not last 30 days (objective 99.9%)'
      - alert: ContrailTopicQuiet
        expr: |-
          max by (cluster, topic) (rate(rocketmq_messages_in_total{is_system="false",topic!~"%.*|_other"}[30m]))
            / (max by (cluster, topic) (rate(rocketmq_messages_in_total{is_system="false",topic!~"%.*|_other"}[30m] offset 1w)) > 1)
            < 0.3
        for: 10m
        labels:
          alarm: topic-quiet
          severity: major
        annotations:
          description: Producers are gone or cannot send, or there is less traffic than usual. Check on the Clients page which producers are connected.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/topics/{{ $labels.topic | urlquery }}'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#topic-quiet
          summary: '{{ $labels.topic }} gets {{ $value | humanizePercentage }} of what it got a week ago at this time (alarm below 30%)'
      - alert: ContrailClusterDown
        expr: max by (job) (up{job="contrail"}) == 0
        for: 1m
        labels:
          alarm: cluster-down
          severity: critical
        annotations:
          description: All nodes are down, or Prometheus cannot reach them and the cluster is unmonitored. Open a node's console. If it responds, the network between it and Prometheus is down.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#cluster-down
          summary: None of the nodes of {{ $labels.job }} answers Prometheus (alarm below 1 node)
      - alert: ContrailNodeDown
        expr: up{job="contrail"} == 0 and on (job) max by (job) (up{job="contrail"}) == 1
        for: 2m
        labels:
          alarm: node-down
          severity: major
        annotations:
          description: Its process exited, its machine is gone, or the network is down. Three nodes tolerate the loss of one; after a second, nothing can be stored. Restart it with its data directory.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#node-down
          summary: '{{ $labels.instance }} does not answer Prometheus, while others do'
      - alert: ContrailNodeRestarts
        expr: max by (cluster, node_id) (changes(contrail_start_time_seconds[1h])) > 2
        labels:
          alarm: node-restarts
          severity: major
        annotations:
          description: The process is being killed, for example for its memory use, or exits by itself. Read its log from before the last starts, and check the kernel log for an out-of-memory kill.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#node-restarts
          summary: '{{ $labels.node_id }} started {{ $value }} times in the last hour (alarm above 2)'
      - alert: ContrailLogFailed
        expr: max by (cluster, node_id) (contrail_stopped) == 1
        labels:
          alarm: log-failed
          severity: critical
        annotations:
          description: A write or fdatasync failed. The process does not retry, because the state of the disk is unknown. Read the reason on the node's overview, repair the disk, verify the log, and restart the node.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#log-failed
          summary: '{{ $labels.node_id }} refuses writes because its log failed'
      - alert: ContrailNoLeader
        expr: max by (cluster, broker_group) (contrail_broker_group_has_leader) == 0
        for: 1m
        labels:
          alarm: no-leader
          severity: critical
        annotations:
          description: Fewer than a majority of its replicas can reach each other. Start the nodes that are down.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#no-leader
          summary: 'Nobody leads {{ $labels.broker_group }}, as far as any node knows: it stores nothing'
      - alert: ContrailLeadersChange
        expr: sum by (cluster, broker_group) (changes(contrail_broker_group_leads[30m])) > 6
        labels:
          alarm: leaders-change
          severity: warning
        annotations:
          description: The leader is too busy or its disk too slow to send heartbeats in time, or the network is losing packets. Each change briefly delays sends. Compare the nodes' sync times and CPU use.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#leaders-change
          summary: Leadership of {{ $labels.broker_group }} was taken or given up {{ $value }} times in 30m (alarm above 6)
      - alert: ContrailMemberOutOfSync
        expr: min by (cluster, broker_group, member) (contrail_broker_group_member_in_sync) == 0
        for: 5m
        labels:
          alarm: member-out-of-sync
          severity: major
        annotations:
          description: Its node is down, catching up after a restart, or too slow. Until it is back, losing another replica may stop the broker group. Check on the overview whether the replica is catching up.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#member-out-of-sync
          summary: Member {{ $labels.member }} of {{ $labels.broker_group }} does not have what its leader has
      - alert: ContrailDiskNearlyFull
        expr: max by (cluster, node_id) (1 - contrail_disk_free_bytes / contrail_disk_size_bytes) > 0.85
        for: 3m
        labels:
          alarm: disk-nearly-full
          severity: critical
        annotations:
          description: When it is full, the node rejects sends. Stored messages can still be read. Free some space, or lower log.keepFor or log.keepBytes and restart the node.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#disk-nearly-full
          summary: The disk of {{ $labels.node_id }} is {{ $value | humanizePercentage }} full (alarm above 85%)
      - alert: ContrailDiskFilling
        expr: |-
          max by (cluster, node_id) (1 - contrail_disk_free_bytes / contrail_disk_size_bytes) > 0.6
          and on (cluster, node_id)
          min by (cluster, node_id) (predict_linear(contrail_disk_free_bytes[6h], 24 * 3600)) < 0
          and on (cluster, node_id)
          max by (cluster, node_id) (contrail_disk_free_bytes offset 2h) >= 0
        for: 15m
        labels:
          alarm: disk-filling
          severity: major
        annotations:
          description: More is being stored than retention deletes, or something else is filling the disk. Compare the size of the log with the used space, then lower log.keepFor or give the node more disk space.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#disk-filling
          summary: The disk of {{ $labels.node_id }} is {{ $value | humanizePercentage }} full, and will be full within 24h at the pace of the last 6h
      - alert: ContrailLogStoreDown
        expr: max by (cluster, node_id) (contrail_log_store_failing) == 1
        for: 5m
        labels:
          alarm: log-store-down
          severity: major
        annotations:
          description: Old segments stay on the disk, which fills up. If the store is unreachable, offloaded messages cannot be read either. Read the reason in the alert or the node's log, then fix the store, its credentials or the mount.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#log-store-down
          summary: '{{ $labels.node_id }} cannot write to log.store'
      - alert: ContrailClockJumped
        expr: max by (cluster, node_id) (contrail_clock_jump_seconds) > 10
        labels:
          alarm: clock-jumped
          severity: major
        annotations:
          description: A clock that is ahead delivers scheduled messages early. After it is corrected, store times stay ahead until the clock catches up. Check the time synchronization of all nodes.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#clock-jumped
          summary: The clock of {{ $labels.node_id }} jumped, or is behind its log, by {{ $value | humanizeDuration }}
      - alert: ContrailLimitNear
        expr: max by (cluster, node_id, limit) (contrail_limit_used / contrail_limit_max) > 0.8
        for: 3m
        labels:
          alarm: limit-near
          severity: major
        annotations:
          description: Requests beyond a limit are rejected. Check on the Clients page which clients are connected, and how many connections each has.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/clients'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#limit-near
          summary: '{{ $labels.node_id }} uses {{ $value | humanizePercentage }} of its limit of {{ $labels.limit }} (alarm above 80%)'
      - alert: ContrailFilesNearLimit
        expr: process_open_fds{job="contrail"} / process_max_fds{job="contrail"} > 0.8
        for: 3m
        labels:
          alarm: files-near-limit
          severity: major
        annotations:
          description: Connections count as files. At the limit, no client can connect and the log cannot open its next segment. Raise the limit of open files (LimitNOFILE, ulimit -n) and restart the node.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/clients'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#files-near-limit
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of the files and connections open that the system allows it (alarm above 80%)'
      - alert: ContrailClientsRefused
        expr: sum by (cluster, node_id) (rate(contrail_connections_total{outcome=~"refused|over_budget|stalled"}[5m])) > 0
        for: 5m
        labels:
          alarm: clients-refused
          severity: warning
        annotations:
          description: Too many clients are connecting, or some send more than they read. Look for the clients' addresses in the node's log.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/clients'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#clients-refused
          summary: '{{ $labels.node_id }} closes {{ $value | humanize }} connections a second because a limit is reached or their clients take no answers (alarm above 0)'
      - alert: ContrailBackupOld
        expr: time() - max by (cluster) (contrail_backup_last_success_timestamp_seconds) > 93600
        for: 5m
        labels:
          alarm: backup-old
          severity: major
        annotations:
          description: Backups have stopped or are failing. If all nodes lose their disks, everything since the last backup is lost. Make a backup by hand, then find out why the backup job is not running.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#backup-old
          summary: The newest backup is {{ $value | humanizeDuration }} old (alarm above 26h)
      - alert: ContrailBackupFailed
        expr: |-
          max by (cluster) (contrail_backup_last_failure_timestamp_seconds)
          > max by (cluster) (contrail_backup_last_success_timestamp_seconds)
        labels:
          alarm: backup-failed
          severity: warning
        annotations:
          description: The backup destination is full or unreachable, or the backup was interrupted. Read the reason in the alert or the backup's output, then make a backup by hand.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query "contrail_build_info" }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#backup-failed
          summary: The last backup failed; earlier ones are whole
      - alert: ContrailTrailDown
        expr: |-
          max by (cluster, node_id) (contrail_trail_stopped) == 1
          or max by (cluster, node_id) (1 - contrail_trail_store_up) == 1
        for: 5m
        labels:
          alarm: trail-down
          severity: warning
        annotations:
          description: Messages are not affected. Unless the cluster's other trail replica is up, the console lacks newer records. Records that expire before they are written are lost for good. The node's overview shows the reason.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#trail-down
          summary: The trail of {{ $labels.node_id }} is not written since its store does not answer or the shipping stopped
      - alert: ContrailTrailBehind
        expr: max by (cluster, node_id) (contrail_trail_lag_seconds) > 60
        for: 5m
        labels:
          alarm: trail-behind
          severity: warning
        annotations:
          description: The store is slow, down, or still catching up. Messages are not affected, but the console shows an older state. Check on the dashboard whether the lag is growing or shrinking.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#trail-behind
          summary: What {{ $labels.node_id }} records comes {{ $value | humanizeDuration }} later into the trail's store (alarm above 1m)
      - alert: ContrailTrailLossy
        expr: sum by (cluster, node_id) (increase(contrail_trail_rows_not_recorded_total[15m])) > 0
        labels:
          alarm: trail-lossy
          severity: warning
        annotations:
          description: Retention or a failure removed records before they were shipped. No message is lost, and results for that time are marked as incomplete. Find out why the trail was behind.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#trail-lossy
          summary: 'Rows of {{ $labels.node_id }} that will never be in the trail: {{ printf "%.0f" $value }} (alarm above 0 in 15m)'
      - alert: ContrailMetricsCut
        expr: sum by (cluster, node_id) (increase(contrail_metrics_series_dropped_total[15m])) > 0
        labels:
          alarm: metrics-cut
          severity: warning
        annotations:
          description: A metric has more than 50,000 series. Alerts on the dropped series cannot fire. Lower console.metricsTopics and console.metricsGroups, or delete unused topics and consumer groups.
          page: '{{ with $externalLabels.contrail_console }}{{ . }}{{ else }}{{ with query (printf "contrail_leader{cluster=%q,node_id=%q}" $labels.cluster $labels.node_id) }}http://{{ . | first | label "instance" }}{{ end }}{{ end }}/topics'
          runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#metrics-cut
          summary: 'Series that {{ $labels.node_id }} left out in 15m: {{ printf "%.0f" $value }} (alarm above 0)'
