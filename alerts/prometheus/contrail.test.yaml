# Made of alerts/prometheus/cases.go by `go generate ./alerts/prometheus`. Run it with `promtool test rules` and its name.
rule_files:
  - contrail.rules.yaml
evaluation_interval: 1m
group_eval_order:
  - contrail-recorded
  - contrail
tests:
  - name: unread-deleted
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_deleted_unread_total{cluster="c",consumer_group="billing",node_id="n1"}
        values: 0x5 40x10
      - series: contrail_group_deleted_unread_total{cluster="c",consumer_group="billing",node_id="n2"}
        values: "0x15"
      - series: contrail_group_deleted_unread_total{cluster="c",consumer_group="fine",node_id="n1"}
        values: 40x15
    alert_rule_test:
      - eval_time: 8m
        alertname: ContrailUnreadDeleted
        exp_alerts:
          - exp_labels:
              alarm: unread-deleted
              cluster: c
              consumer_group: billing
              severity: critical
            exp_annotations:
              description: Retention deleted these messages before the group consumed them. They are lost to the group. Find the queues and offsets in the overview's events, and have the producer send the messages again.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#unread-deleted
              summary: 'Messages that retention deleted before billing acknowledged them: 40 (alarm above 0 in 15m)'
  - name: unread-deleted-soon
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_deletion_seconds{cluster="c",consumer_group="billing"}
        values: 10800x10
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="billing"}
        values: 250000000x10
      - series: contrail_group_deletion_seconds{cluster="c",consumer_group="fine"}
        values: 10800x10
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="fine"}
        values: 60000x10
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailUnreadDeletedSoon
        exp_alerts: []
      - eval_time: 5m
        alertname: ContrailUnreadDeletedSoon
        exp_alerts:
          - exp_labels:
              alarm: unread-deleted-soon
              cluster: c
              consumer_group: billing
              severity: critical
            exp_annotations:
              description: The group is so far behind that its oldest unread message has used more than half of its retention time. If the group cannot catch up in time, raise log.keepFor (and log.keepBytes) on all nodes. Then find out why it is behind.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#unread-deleted-soon
              summary: Messages that billing has not acknowledged will be deleted in 3h 0m 0s (alarm below 4h)
  - name: group-offline
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="billing",is_system="false",node_id="n1"}
        values: 3x10
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="billing",is_system="false",node_id="n2"}
        values: 4x10
      - series: contrail_group_members{cluster="c",consumer_group="billing",node_id="n1"}
        values: "0x10"
      - series: contrail_group_members{cluster="c",consumer_group="billing",node_id="n2"}
        values: "0x10"
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="fine",is_system="false",node_id="n1"}
        values: 9x10
      - series: contrail_group_members{cluster="c",consumer_group="fine",node_id="n1"}
        values: "0x10"
      - series: contrail_group_members{cluster="c",consumer_group="fine",node_id="n2"}
        values: 1x10
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailGroupOffline
        exp_alerts: []
      - eval_time: 5m
        alertname: ContrailGroupOffline
        exp_alerts:
          - exp_labels:
              alarm: group-offline
              cluster: c
              consumer_group: billing
              severity: critical
            exp_annotations:
              description: All consumers of the group have stopped or cannot reach the brokers. Start the consumers, or check their logs for why they cannot connect.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-offline
              summary: 'No consumer of billing is connected; messages that wait for it: 7 (alarm above 0)'
  - name: group-stalled
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="billing",is_system="false"}
        values: 5x15
      - series: contrail_group_idle_seconds{cluster="c",consumer_group="billing"}
        values: 0+60x15
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="billing",is_system="false"}
        values: 0+60000x15
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="fine",is_system="false"}
        values: 5x15
      - series: contrail_group_idle_seconds{cluster="c",consumer_group="fine"}
        values: 0+60x4 0+10x11
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="fine",is_system="false"}
        values: 0+60000x15
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="quiet",is_system="false"}
        values: 5x15
      - series: contrail_group_idle_seconds{cluster="c",consumer_group="quiet"}
        values: 0+60x15
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="quiet",is_system="false"}
        values: 1000x15
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailGroupStalled
        exp_alerts: []
      - eval_time: 11m
        alertname: ContrailGroupStalled
        exp_alerts:
          - exp_labels:
              alarm: group-stalled
              cluster: c
              consumer_group: billing
              severity: critical
            exp_annotations:
              description: The consumers are stuck on their current messages, never acknowledge them, or take more than ten minutes per message. Get a consumer's stack traces on the Clients page to see where it is stuck.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-stalled
              summary: 'The consumers of billing are connected and acknowledged no message for 5m; not acknowledged: 5 (alarm above 0)'
  - name: group-late
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="billing",is_system="false"}
        values: 400000x10
      - series: contrail_group_members{cluster="c",consumer_group="billing"}
        values: 1x10
      - series: rocketmq_consumer_lag_latency_milliseconds{cluster="c",consumer_group="fine",is_system="false"}
        values: 290000x10
      - series: contrail_group_members{cluster="c",consumer_group="fine"}
        values: 1x10
    alert_rule_test:
      - eval_time: 2m
        alertname: ContrailGroupLate
        exp_alerts: []
      - eval_time: 5m
        alertname: ContrailGroupLate
        exp_alerts:
          - exp_labels:
              alarm: group-late
              cluster: c
              consumer_group: billing
              severity: major
            exp_annotations:
              description: The consumers are slower than the producers, or one message is blocking a queue. Check on the group's page whether one queue is behind or all are.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-late
              summary: The oldest message that billing has not acknowledged is 6m 40s old (alarm above 5m)
  - name: group-falls-behind
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="billing",is_system="false"}
        values: 0+300x60
      - series: rocketmq_consumer_lag_messages{cluster="c",consumer_group="fine",is_system="false"}
        values: 9000x60
    alert_rule_test:
      - eval_time: 9m
        alertname: ContrailGroupFallsBehind
        exp_alerts: []
      - eval_time: 45m
        alertname: ContrailGroupFallsBehind
        exp_alerts:
          - exp_labels:
              alarm: group-falls-behind
              cluster: c
              consumer_group: billing
              severity: warning
            exp_annotations:
              description: Messages arrive faster than the group consumes them. Look up the cause on the group's page. Add consumers only if arrivals rose, processing did not slow down, and there are more queues than consumers.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#group-falls-behind
              summary: The backlog of billing grows by 5 messages a second (alarm above 1)
  - name: ordered-queue-blocked
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_blocked_seconds{cluster="c",consumer_group="billing",topic="orders"}
        values: 100x5
      - series: contrail_group_blocked_seconds{cluster="c",consumer_group="billing",topic="other"}
        values: 30x5
    alert_rule_test:
      - eval_time: 0ms
        alertname: ContrailOrderedQueueBlocked
        exp_alerts: []
      - eval_time: 2m
        alertname: ContrailOrderedQueueBlocked
        exp_alerts:
          - exp_labels:
              alarm: ordered-queue-blocked
              cluster: c
              consumer_group: billing
              severity: critical
              topic: orders
            exp_annotations:
              description: One message is not being consumed, and all later messages in its queue are waiting. The group's page shows the message, the client that holds it, and how many messages are waiting.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#ordered-queue-blocked
              summary: A queue of orders stands still for billing since 1m 40s (alarm above 1m)
  - name: ordered-queue-blocked
    interval: 1m
    external_labels:
      contrail_console: https://contrail.example.com
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_blocked_seconds{cluster="c",consumer_group="a|b%1",topic="orders"}
        values: 100x5
    alert_rule_test:
      - eval_time: 0ms
        alertname: ContrailOrderedQueueBlocked
        exp_alerts: []
      - eval_time: 2m
        alertname: ContrailOrderedQueueBlocked
        exp_alerts:
          - exp_labels:
              alarm: ordered-queue-blocked
              cluster: c
              consumer_group: a|b%1
              severity: critical
              topic: orders
            exp_annotations:
              description: One message is not being consumed, and all later messages in its queue are waiting. The group's page shows the message, the client that holds it, and how many messages are waiting.
              page: https://contrail.example.com/groups/a%7Cb%251
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#ordered-queue-blocked
              summary: A queue of orders stands still for a|b%1 since 1m 40s (alarm above 1m)
  - name: subscriptions-differ
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_subscriptions_consistent{cluster="c",consumer_group="billing"}
        values: "0x10"
      - series: contrail_group_subscriptions_consistent{cluster="c",consumer_group="fine"}
        values: 1x10
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailSubscriptionsDiffer
        exp_alerts: []
      - eval_time: 6m
        alertname: ContrailSubscriptionsDiffer
        exp_alerts:
          - exp_labels:
              alarm: subscriptions-differ
              cluster: c
              consumer_group: billing
              severity: major
            exp_annotations:
              description: RocketMQ still assigns each queue to one consumer, so some messages never reach a consumer that wants them. Compare the subscriptions on the group's page, and deploy the same version to all consumers.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#subscriptions-differ
              summary: Members of billing have not the same subscriptions
  - name: client-id-shared
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_shared_client_ids{cluster="c",consumer_group="billing"}
        values: 1x10
      - series: contrail_group_shared_client_ids{cluster="c",consumer_group="fine"}
        values: "0x10"
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailClientIdShared
        exp_alerts: []
      - eval_time: 3m
        alertname: ContrailClientIdShared
        exp_alerts:
          - exp_labels:
              alarm: client-id-shared
              cluster: c
              consumer_group: billing
              severity: major
            exp_annotations:
              description: Queues are assigned by client ID, so both processes take the same queues and each message is consumed twice. The Clients page lists both with their addresses. Give each process its own instance name.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#client-id-shared
              summary: 'Client IDs of billing that two processes use: 1'
  - name: order-not-kept
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_unordered_topics{cluster="c",consumer_group="billing"}
        values: 2x10
      - series: contrail_group_unordered_topics{cluster="c",consumer_group="fine"}
        values: "0x10"
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailOrderNotKept
        exp_alerts: []
      - eval_time: 6m
        alertname: ContrailOrderNotKept
        exp_alerts:
          - exp_labels:
              alarm: order-not-kept
              cluster: c
              consumer_group: billing
              severity: warning
            exp_annotations:
              description: Messages of one message group may be consumed concurrently or out of order. Make the group ordered (group create --ordered, or an orderly listener), or make the topic NORMAL.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#order-not-kept
              summary: 'FIFO topics that billing does not consume in order: 2'
  - name: many-retries
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_messages_out_total{cluster="c",consumer_group="billing",is_retry="true"}
        values: 0+6x40
      - series: rocketmq_messages_out_total{cluster="c",consumer_group="billing",is_retry="false"}
        values: 0+54x40
      - series: rocketmq_messages_out_total{cluster="c",consumer_group="fine",is_retry="true"}
        values: 0+1x40
      - series: rocketmq_messages_out_total{cluster="c",consumer_group="fine",is_retry="false"}
        values: 0+99x40
    alert_rule_test:
      - eval_time: 14m
        alertname: ContrailManyRetries
        exp_alerts: []
      - eval_time: 25m
        alertname: ContrailManyRetries
        exp_alerts:
          - exp_labels:
              alarm: many-retries
              cluster: c
              consumer_group: billing
              severity: warning
            exp_annotations:
              description: Consumers are failing, or exceed the time that they have for a message. Open a message of the group's retry topic. Its timeline shows how often it failed and at which client.
              page: http://10.0.0.2:8080/groups/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#many-retries
              summary: 10% of what billing gets are retries (alarm above 5%)
  - name: dead-letters
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_dead_letters_total{cluster="c",consumer_group="billing",broker_group="a"}
        values: 3x5 5x10
      - series: contrail_group_dead_letters_total{cluster="c",consumer_group="fine",broker_group="a"}
        values: 5x15
    alert_rule_test:
      - eval_time: 8m
        alertname: ContrailDeadLetters
        exp_alerts:
          - exp_labels:
              alarm: dead-letters
              cluster: c
              consumer_group: billing
              severity: major
            exp_annotations:
              description: These messages used all of the group's retries and will not be delivered again automatically. Open one to see each attempt. Resend them once the cause is fixed.
              page: http://10.0.0.2:8080/dlq/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#dead-letters
              summary: 'Messages that billing gave up in 15m: 2 (alarm above 0)'
  - name: many-dead-letters
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_dead_letters_total{cluster="c",consumer_group="billing",broker_group="a"}
        values: 0+20x15
      - series: contrail_group_dead_letters_total{cluster="c",consumer_group="fine",broker_group="a"}
        values: 0+5x15
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailManyDeadLetters
        exp_alerts: []
      - eval_time: 8m
        alertname: ContrailManyDeadLetters
        exp_alerts:
          - exp_labels:
              alarm: many-dead-letters
              cluster: c
              consumer_group: billing
              severity: critical
            exp_annotations:
              description: A dependency of the consumers is down, or one of their versions cannot read the messages. Check what the dead letters share. If every message fails, stop the consumers until the cause is fixed, because undelivered messages are not dead-lettered.
              page: http://10.0.0.2:8080/dlq/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#many-dead-letters
              summary: billing gives up 20 messages a minute (alarm above 10)
  - name: dead-letters-expire
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_group_dead_letters_deletion_seconds{cluster="c",consumer_group="billing"}
        values: 36000x5
      - series: contrail_group_dead_letters_deletion_seconds{cluster="c",consumer_group="fine"}
        values: 100000x5
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailDeadLettersExpire
        exp_alerts:
          - exp_labels:
              alarm: dead-letters-expire
              cluster: c
              consumer_group: billing
              severity: warning
            exp_annotations:
              description: These dead letters were not resent or exported, and retention is about to delete them. Resend or export the ones that you still need.
              page: http://10.0.0.2:8080/dlq/billing
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#dead-letters-expire
              summary: The oldest dead letter of billing will be deleted in 10h 0m 0s (alarm below 24h)
  - name: half-message-old
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_transactions_oldest_age_seconds{cluster="c"}
        values: 400x5
      - series: contrail_transactions_oldest_age_seconds{cluster="fine"}
        values: 100x5
    alert_rule_test:
      - eval_time: 0ms
        alertname: ContrailHalfMessageOld
        exp_alerts: []
      - eval_time: 2m
        alertname: ContrailHalfMessageOld
        exp_alerts:
          - exp_labels:
              alarm: half-message-old
              cluster: c
              severity: major
            exp_annotations:
              description: Its producers are gone or do not respond to transaction checks. The message is not delivered and will eventually be discarded. Find the producer group on the Transactions page, and start one of its producers.
              page: http://10.0.0.2:8080/transactions
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#half-message-old
              summary: The oldest half message waits since 6m 40s for its producer's decision (alarm above 3m)
  - name: transaction-given-up
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_transactions_total{cluster="c",node_id="n1",outcome="given_up"}
        values: 7x19 9x20
      - series: contrail_transactions_total{cluster="c",node_id="n2",outcome="given_up"}
        values: 7x19 3x20
      - series: contrail_transactions_total{cluster="fine",node_id="n1",outcome="given_up"}
        values: 7x19 3x2 7x20
      - series: contrail_transactions_total{cluster="fine",node_id="n1",outcome="committed"}
        values: 0+9x40
    alert_rule_test:
      - eval_time: 25m
        alertname: ContrailTransactionGivenUp
        exp_alerts:
          - exp_labels:
              alarm: transaction-given-up
              cluster: c
              severity: major
            exp_annotations:
              description: No producer decided these transactions within the allowed number of checks. The messages will not be delivered. Find them on the Transactions page, and check with the producers' owner which ones should have been sent.
              page: http://10.0.0.2:8080/transactions?tab=parked
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#transaction-given-up
              summary: 'Half messages that were given up in 15m: 2 (alarm above 0)'
  - name: scheduled-late
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_scheduled_late_seconds{cluster="c"}
        values: 8x5
      - series: contrail_scheduled_late_seconds{cluster="fine"}
        values: 1x5
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailScheduledLate
        exp_alerts: []
      - eval_time: 3m
        alertname: ContrailScheduledLate
        exp_alerts:
          - exp_labels:
              alarm: scheduled-late
              cluster: c
              severity: major
            exp_annotations:
              description: More messages are due at once than the broker can store, or its disk is slow. Retries are scheduled messages too. Check how many messages are due and how long log syncs take.
              page: http://10.0.0.2:8080/scheduled
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#scheduled-late
              summary: The next scheduled message is 8s overdue (alarm above 5s)
  - name: sends-fail
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2",response_code="success"}
        values: 0+990x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2",response_code="system_error"}
        values: 0+10x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message_v2",response_code="success"}
        values: 0+990x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message_v2",response_code="message_illegal"}
        values: 0+10x200
    alert_rule_test:
      - eval_time: 2m
        alertname: ContrailSendsFail
        exp_alerts: []
      - eval_time: 8m
        alertname: ContrailSendsFail
        exp_alerts:
          - exp_labels:
              alarm: sends-fail
              cluster: c
              severity: critical
            exp_annotations:
              description: Brokers are rejecting messages or cannot store them. Errors caused by producers are not counted. Check on the overview that every broker group has a leader and no disk is full.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#sends-fail
              summary: 1% of all sends fail (alarm above 0.5%)
  - name: sends-slow
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_rpc_latency_milliseconds_bucket{cluster="c",request_code="send_message_v2",le="100"}
        values: 0+900x20
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2"}
        values: 0+1000x20
      - series: rocketmq_rpc_latency_milliseconds_bucket{cluster="fine",request_code="send_message",le="100.0"}
        values: 0+990x20
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message"}
        values: 0+1000x20
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailSendsSlow
        exp_alerts: []
      - eval_time: 12m
        alertname: ContrailSendsSlow
        exp_alerts:
          - exp_labels:
              alarm: sends-slow
              cluster: c
              severity: major
            exp_annotations:
              description: Log syncs are slow, or a majority of the replicas respond late. Compare the nodes' sync times. One slow disk out of three matters only where its node is the leader.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#sends-slow
              summary: 10% of all sends take longer than 100ms (alarm above 5%)
  - name: send-objective-burns
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2",response_code="success"}
        values: 0+950x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2",response_code="internal_server_error"}
        values: 0+50x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message_v2",response_code="success"}
        values: 0+995x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message_v2",response_code="system_busy"}
        values: 0+5x200
    alert_rule_test:
      - eval_time: 20m
        alertname: ContrailSendObjectiveBurns
        exp_alerts:
          - exp_labels:
              alarm: send-objective-burns
              cluster: c
              severity: critical
            exp_annotations:
              description: 'Sends are failing too often to meet the objective of 99.9% over 30 days. Look for other firing alerts: a missing leader, a full disk, or a node that is down.'
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#send-objective-burns
              summary: '5% of all sends failed: at this pace 30 days'' allowance is gone within 5 days (objective 99.9%)'
  - name: send-objective-leaks
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2",response_code="success"}
        values: 0+996x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="c",request_code="send_message_v2",response_code="service_not_available"}
        values: 0+4x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message_v2",response_code="success"}
        values: 0+999.5x200
      - series: rocketmq_rpc_latency_milliseconds_count{cluster="fine",request_code="send_message_v2",response_code="service_not_available"}
        values: 0+0.5x200
    alert_rule_test:
      - eval_time: 20m
        alertname: ContrailSendObjectiveLeaks
        exp_alerts:
          - exp_labels:
              alarm: send-objective-leaks
              cluster: c
              severity: warning
            exp_annotations:
              description: A few sends fail all the time, or many fail for short periods. Check on the dashboard when sends fail and with which codes.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#send-objective-leaks
              summary: '0.4% of all sends failed: at this pace 30 days'' allowance does not last 30 days (objective 99.9%)'
  - name: cluster-down
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: up{job="contrail",instance="a"}
        values: "0x5"
      - series: up{job="contrail",instance="b"}
        values: "0x5"
    alert_rule_test:
      - eval_time: 0ms
        alertname: ContrailClusterDown
        exp_alerts: []
      - eval_time: 2m
        alertname: ContrailClusterDown
        exp_alerts:
          - exp_labels:
              alarm: cluster-down
              job: contrail
              severity: critical
            exp_annotations:
              description: All nodes are down, or Prometheus cannot reach them and the cluster is unmonitored. Open a node's console. If it responds, the network between it and Prometheus is down.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#cluster-down
              summary: None of the nodes of contrail answers Prometheus (alarm below 1 node)
  - name: node-down
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: up{job="contrail",instance="a"}
        values: 1x5
      - series: up{job="contrail",instance="b"}
        values: "0x5"
      - series: up{job="other",instance="c"}
        values: "0x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailNodeDown
        exp_alerts: []
      - eval_time: 3m
        alertname: ContrailNodeDown
        exp_alerts:
          - exp_labels:
              alarm: node-down
              instance: b
              job: contrail
              severity: major
            exp_annotations:
              description: Its process exited, its machine is gone, or the network is down. Three nodes tolerate the loss of one; after a second, nothing can be stored. Restart it with its data directory.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#node-down
              summary: b does not answer Prometheus, while others do
  - name: node-restarts
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_start_time_seconds{cluster="c",node_id="n1"}
        values: 100x9 700x9 1300x9 1900x9
      - series: contrail_start_time_seconds{cluster="c",node_id="n2"}
        values: 100x9 700x30
    alert_rule_test:
      - eval_time: 35m
        alertname: ContrailNodeRestarts
        exp_alerts:
          - exp_labels:
              alarm: node-restarts
              cluster: c
              node_id: n1
              severity: major
            exp_annotations:
              description: The process is being killed, for example for its memory use, or exits by itself. Read its log from before the last starts, and check the kernel log for an out-of-memory kill.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#node-restarts
              summary: n1 started 3 times in the last hour (alarm above 2)
  - name: log-failed
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_stopped{cluster="c",node_id="n1"}
        values: 1x5
      - series: contrail_stopped{cluster="c",node_id="n2"}
        values: "0x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailLogFailed
        exp_alerts:
          - exp_labels:
              alarm: log-failed
              cluster: c
              node_id: n1
              severity: critical
            exp_annotations:
              description: A write or fdatasync failed. The process does not retry, because the state of the disk is unknown. Read the reason on the node's overview, repair the disk, verify the log, and restart the node.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#log-failed
              summary: n1 refuses writes because its log failed
  - name: log-store-down
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_log_store_failing{cluster="c",node_id="n1"}
        values: 1x10
      - series: contrail_log_store_failing{cluster="c",node_id="n2"}
        values: 1x2 0x7
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailLogStoreDown
        exp_alerts: []
      - eval_time: 6m
        alertname: ContrailLogStoreDown
        exp_alerts:
          - exp_labels:
              alarm: log-store-down
              cluster: c
              node_id: n1
              severity: major
            exp_annotations:
              description: Old segments stay on the disk, which fills up. If the store is unreachable, offloaded messages cannot be read either. Read the reason in the alert or the node's log, then fix the store, its credentials or the mount.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#log-store-down
              summary: n1 cannot write to log.store
  - name: clock-jumped
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_clock_jump_seconds{cluster="c",node_id="n1"}
        values: 3600x5
      - series: contrail_clock_jump_seconds{cluster="c",node_id="n2"}
        values: "0x5"
    alert_rule_test:
      - eval_time: 1m
        alertname: ContrailClockJumped
        exp_alerts:
          - exp_labels:
              alarm: clock-jumped
              cluster: c
              node_id: n1
              severity: major
            exp_annotations:
              description: A clock that is ahead delivers scheduled messages early. After it is corrected, store times stay ahead until the clock catches up. Check the time synchronization of all nodes.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#clock-jumped
              summary: The clock of n1 jumped, or is behind its log, by 1h 0m 0s
  - name: no-leader
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_broker_group_has_leader{cluster="c",broker_group="a",node_id="n1"}
        values: "0x5"
      - series: contrail_broker_group_has_leader{cluster="c",broker_group="a",node_id="n2"}
        values: "0x5"
      - series: contrail_broker_group_has_leader{cluster="c",broker_group="b",node_id="n1"}
        values: "0x5"
      - series: contrail_broker_group_has_leader{cluster="c",broker_group="b",node_id="n2"}
        values: 1x5
    alert_rule_test:
      - eval_time: 0ms
        alertname: ContrailNoLeader
        exp_alerts: []
      - eval_time: 2m
        alertname: ContrailNoLeader
        exp_alerts:
          - exp_labels:
              alarm: no-leader
              broker_group: a
              cluster: c
              severity: critical
            exp_annotations:
              description: Fewer than a majority of its replicas can reach each other. Start the nodes that are down.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#no-leader
              summary: 'Nobody leads a, as far as any node knows: it stores nothing'
  - name: leaders-change
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_broker_group_leads{cluster="c",broker_group="a",node_id="n1"}
        values: 0 1 0 1 0 1 0 1 0 1x10
      - series: contrail_broker_group_leads{cluster="c",broker_group="b",node_id="n1"}
        values: 0x5 1x10
    alert_rule_test:
      - eval_time: 12m
        alertname: ContrailLeadersChange
        exp_alerts:
          - exp_labels:
              alarm: leaders-change
              broker_group: a
              cluster: c
              severity: warning
            exp_annotations:
              description: The leader is too busy or its disk too slow to send heartbeats in time, or the network is losing packets. Each change briefly delays sends. Compare the nodes' sync times and CPU use.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#leaders-change
              summary: Leadership of a was taken or given up 9 times in 30m (alarm above 6)
  - name: member-out-of-sync
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_broker_group_member_in_sync{cluster="c",broker_group="a",member="2"}
        values: "0x10"
      - series: contrail_broker_group_member_in_sync{cluster="c",broker_group="a",member="1"}
        values: 1x10
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailMemberOutOfSync
        exp_alerts: []
      - eval_time: 6m
        alertname: ContrailMemberOutOfSync
        exp_alerts:
          - exp_labels:
              alarm: member-out-of-sync
              broker_group: a
              cluster: c
              member: "2"
              severity: major
            exp_annotations:
              description: Its node is down, catching up after a restart, or too slow. Until it is back, losing another replica may stop the broker group. Check on the overview whether the replica is catching up.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#member-out-of-sync
              summary: Member 2 of a does not have what its leader has
  - name: disk-nearly-full
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_disk_free_bytes{cluster="c",node_id="n1"}
        values: 10x10
      - series: contrail_disk_size_bytes{cluster="c",node_id="n1"}
        values: 100x200
      - series: contrail_disk_free_bytes{cluster="c",node_id="n2"}
        values: 20x10
      - series: contrail_disk_size_bytes{cluster="c",node_id="n2"}
        values: 100x200
    alert_rule_test:
      - eval_time: 2m
        alertname: ContrailDiskNearlyFull
        exp_alerts: []
      - eval_time: 5m
        alertname: ContrailDiskNearlyFull
        exp_alerts:
          - exp_labels:
              alarm: disk-nearly-full
              cluster: c
              node_id: n1
              severity: critical
            exp_annotations:
              description: When it is full, the node rejects sends. Stored messages can still be read. Free some space, or lower log.keepFor or log.keepBytes and restart the node.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#disk-nearly-full
              summary: The disk of n1 is 90% full (alarm above 85%)
  - name: disk-filling
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_disk_free_bytes{cluster="c",node_id="n1"}
        values: 39-0.1x200
      - series: contrail_disk_size_bytes{cluster="c",node_id="n1"}
        values: 100x200
      - series: contrail_disk_free_bytes{cluster="c",node_id="n2"}
        values: 39x200
      - series: contrail_disk_size_bytes{cluster="c",node_id="n2"}
        values: 100x200
    alert_rule_test:
      - eval_time: 14m
        alertname: ContrailDiskFilling
        exp_alerts: []
      - eval_time: 150m
        alertname: ContrailDiskFilling
        exp_alerts:
          - exp_labels:
              alarm: disk-filling
              cluster: c
              node_id: n1
              severity: major
            exp_annotations:
              description: More is being stored than retention deletes, or something else is filling the disk. Compare the size of the log with the used space, then lower log.keepFor or give the node more disk space.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#disk-filling
              summary: The disk of n1 is 76% full, and will be full within 24h at the pace of the last 6h
  - name: limit-near
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_limit_used{cluster="c",node_id="n1",limit="connections"}
        values: 90x10
      - series: contrail_limit_max{cluster="c",node_id="n1",limit="connections"}
        values: 100x10
      - series: contrail_limit_used{cluster="c",node_id="n1",limit="held_pulls"}
        values: 90x10
      - series: contrail_limit_max{cluster="c",node_id="n1",limit="held_pulls"}
        values: 1000x10
    alert_rule_test:
      - eval_time: 2m
        alertname: ContrailLimitNear
        exp_alerts: []
      - eval_time: 5m
        alertname: ContrailLimitNear
        exp_alerts:
          - exp_labels:
              alarm: limit-near
              cluster: c
              limit: connections
              node_id: n1
              severity: major
            exp_annotations:
              description: Requests beyond a limit are rejected. Check on the Clients page which clients are connected, and how many connections each has.
              page: http://10.0.0.1:8080/clients
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#limit-near
              summary: n1 uses 90% of its limit of connections (alarm above 80%)
  - name: files-near-limit
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: process_open_fds{job="contrail",instance="a"}
        values: 900x10
      - series: process_max_fds{job="contrail",instance="a"}
        values: 1000x10
      - series: process_open_fds{job="other",instance="b"}
        values: 900x10
      - series: process_max_fds{job="other",instance="b"}
        values: 1000x10
    alert_rule_test:
      - eval_time: 2m
        alertname: ContrailFilesNearLimit
        exp_alerts: []
      - eval_time: 5m
        alertname: ContrailFilesNearLimit
        exp_alerts:
          - exp_labels:
              alarm: files-near-limit
              instance: a
              job: contrail
              severity: major
            exp_annotations:
              description: Connections count as files. At the limit, no client can connect and the log cannot open its next segment. Raise the limit of open files (LimitNOFILE, ulimit -n) and restart the node.
              page: http://10.0.0.2:8080/clients
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#files-near-limit
              summary: a has 90% of the files and connections open that the system allows it (alarm above 80%)
  - name: clients-refused
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_connections_total{cluster="c",node_id="n1",outcome="refused"}
        values: 0+60x10
      - series: contrail_connections_total{cluster="c",node_id="n2",outcome="refused"}
        values: 7x10
      - series: contrail_connections_total{cluster="c",node_id="n2",outcome="accepted"}
        values: 0+60x10
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailClientsRefused
        exp_alerts: []
      - eval_time: 8m
        alertname: ContrailClientsRefused
        exp_alerts:
          - exp_labels:
              alarm: clients-refused
              cluster: c
              node_id: n1
              severity: warning
            exp_annotations:
              description: Too many clients are connecting, or some send more than they read. Look for the clients' addresses in the node's log.
              page: http://10.0.0.1:8080/clients
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#clients-refused
              summary: n1 closes 1 connections a second because a limit is reached or their clients take no answers (alarm above 0)
  - name: backup-old
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_backup_last_success_timestamp_seconds{cluster="c",node_id="n1"}
        values: -93540x10
      - series: contrail_backup_last_success_timestamp_seconds{cluster="c",node_id="n2"}
        values: -200000x10
      - series: contrail_backup_last_success_timestamp_seconds{cluster="d",node_id="n1"}
        values: -200000x10
      - series: contrail_backup_last_success_timestamp_seconds{cluster="d",node_id="n2"}
        values: -9000x10
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailBackupOld
        exp_alerts: []
      - eval_time: 8m
        alertname: ContrailBackupOld
        exp_alerts:
          - exp_labels:
              alarm: backup-old
              cluster: c
              severity: major
            exp_annotations:
              description: Backups have stopped or are failing. If all nodes lose their disks, everything since the last backup is lost. Make a backup by hand, then find out why the backup job is not running.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#backup-old
              summary: The newest backup is 1d 2h 7m 0s old (alarm above 26h)
  - name: backup-failed
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_backup_last_success_timestamp_seconds{cluster="c",node_id="n1"}
        values: 10x10
      - series: contrail_backup_last_failure_timestamp_seconds{cluster="c",node_id="n1"}
        values: 20x10
      - series: contrail_backup_last_success_timestamp_seconds{cluster="d",node_id="n1"}
        values: 10x10
      - series: contrail_backup_last_success_timestamp_seconds{cluster="d",node_id="n2"}
        values: 30x10
      - series: contrail_backup_last_failure_timestamp_seconds{cluster="d",node_id="n1"}
        values: 20x10
      - series: contrail_backup_last_failure_timestamp_seconds{cluster="e",node_id="n1"}
        values: 20x10
    alert_rule_test:
      - eval_time: 2m
        alertname: ContrailBackupFailed
        exp_alerts:
          - exp_labels:
              alarm: backup-failed
              cluster: c
              severity: warning
            exp_annotations:
              description: The backup destination is full or unreachable, or the backup was interrupted. Read the reason in the alert or the backup's output, then make a backup by hand.
              page: http://10.0.0.2:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#backup-failed
              summary: The last backup failed; earlier ones are whole
  - name: trail-down
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_trail_store_up{cluster="c",node_id="n1"}
        values: "0x10"
      - series: contrail_trail_stopped{cluster="c",node_id="n1"}
        values: "0x10"
      - series: contrail_trail_store_up{cluster="c",node_id="n2"}
        values: 1x10
      - series: contrail_trail_stopped{cluster="c",node_id="n2"}
        values: "0x10"
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailTrailDown
        exp_alerts: []
      - eval_time: 6m
        alertname: ContrailTrailDown
        exp_alerts:
          - exp_labels:
              alarm: trail-down
              cluster: c
              node_id: n1
              severity: warning
            exp_annotations:
              description: Messages are not affected. Unless the cluster's other trail replica is up, the console lacks newer records. Records that expire before they are written are lost for good. The node's overview shows the reason.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#trail-down
              summary: The trail of n1 is not written since its store does not answer or the shipping stopped
  - name: trail-behind
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_trail_lag_seconds{cluster="c",node_id="n1"}
        values: 90x10
      - series: contrail_trail_lag_seconds{cluster="c",node_id="n2"}
        values: 20x10
    alert_rule_test:
      - eval_time: 4m
        alertname: ContrailTrailBehind
        exp_alerts: []
      - eval_time: 6m
        alertname: ContrailTrailBehind
        exp_alerts:
          - exp_labels:
              alarm: trail-behind
              cluster: c
              node_id: n1
              severity: warning
            exp_annotations:
              description: The store is slow, down, or still catching up. Messages are not affected, but the console shows an older state. Check on the dashboard whether the lag is growing or shrinking.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#trail-behind
              summary: What n1 records comes 1m 30s later into the trail's store (alarm above 1m)
  - name: trail-lossy
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_trail_rows_not_recorded_total{cluster="c",node_id="n1"}
        values: 0x5 12x10
      - series: contrail_trail_rows_not_recorded_total{cluster="c",node_id="n2"}
        values: 12x15
    alert_rule_test:
      - eval_time: 8m
        alertname: ContrailTrailLossy
        exp_alerts:
          - exp_labels:
              alarm: trail-lossy
              cluster: c
              node_id: n1
              severity: warning
            exp_annotations:
              description: Retention or a failure removed records before they were shipped. No message is lost, and results for that time are marked as incomplete. Find out why the trail was behind.
              page: http://10.0.0.1:8080/
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#trail-lossy
              summary: 'Rows of n1 that will never be in the trail: 12 (alarm above 0 in 15m)'
  - name: metrics-cut
    interval: 1m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: contrail_metrics_series_dropped_total{cluster="c",node_id="n1"}
        values: 0x5 12x10
      - series: contrail_metrics_series_dropped_total{cluster="c",node_id="n2"}
        values: 12x15
    alert_rule_test:
      - eval_time: 8m
        alertname: ContrailMetricsCut
        exp_alerts:
          - exp_labels:
              alarm: metrics-cut
              cluster: c
              node_id: n1
              severity: warning
            exp_annotations:
              description: A metric has more than 50,000 series. Alerts on the dropped series cannot fire. Lower console.metricsTopics and console.metricsGroups, or delete unused topics and consumer groups.
              page: http://10.0.0.1:8080/topics
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#metrics-cut
              summary: 'Series that n1 left out in 15m: 12 (alarm above 0)'
