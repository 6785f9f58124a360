# Example Alertmanager configuration. It sends one notification per alert and cluster, and suppresses alerts that are a consequence of
# another one. The labels namespace and service keep Helm releases apart. Replace the webhooks with your own receivers.
route:
  receiver: team
  group_by: [namespace, service, cluster, alarm]
  group_wait: 30s
  group_interval: 5m
  repeat_interval: 4h
  routes:
    - matchers: ['severity="critical"']
      receiver: on-call
      repeat_interval: 1h

inhibit_rules:
  - source_matchers: ['alarm="cluster-down"'] # no node can be scraped, so the data behind these alerts is stale
    target_matchers: ['alarm=~"node-down|no-leader|member-out-of-sync"']
    equal: [namespace, service]
  - source_matchers: ['alarm="no-leader"']
    target_matchers: ['alarm=~"sends-fail|sends-slow|send-objective-.*|member-out-of-sync"']
    equal: [namespace, service, cluster]
  - source_matchers: ['alarm="sends-fail"']
    target_matchers: ['alarm=~"send-objective-.*"']
    equal: [namespace, service, cluster]
  - source_matchers: ['alarm="many-dead-letters"']
    target_matchers: ['alarm=~"dead-letters|many-retries"']
    equal: [namespace, service, cluster, consumer_group]
  - source_matchers: ['alarm="unread-deleted"']
    target_matchers: ['alarm="unread-deleted-soon"']
    equal: [namespace, service, cluster, consumer_group]

receivers:
  - name: on-call
    webhook_configs:
      - url: http://127.0.0.1:9095/now
  - name: team
    webhook_configs:
      - url: http://127.0.0.1:9095/today
