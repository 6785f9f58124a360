# Made of alerts/prometheus/cases.go by `go generate ./alerts/prometheus`. Run it with `promtool test rules` and its name.
rule_files:
  - contrail.rules.yaml
evaluation_interval: 30m
group_eval_order:
  - contrail-recorded
  - contrail
tests:
  - name: topic-quiet
    interval: 15m
    input_series:
      - series: contrail_build_info{instance="10.0.0.2:8080"}
        values: 1x1000
      - series: contrail_leader{cluster="c",node_id="n1",instance="10.0.0.1:8080"}
        values: "0x1000"
      - series: rocketmq_messages_in_total{cluster="c",topic="orders",is_system="false"}
        values: 0+9000x680 6120900+900x20
      - series: rocketmq_messages_in_total{cluster="c",topic="steady",is_system="false"}
        values: 0+9000x700
      - series: rocketmq_messages_in_total{cluster="c",topic="rare",is_system="false"}
        values: 0+9x680 6120x20
    alert_rule_test:
      - eval_time: 9m
        alertname: ContrailTopicQuiet
        exp_alerts: []
      - eval_time: 172h
        alertname: ContrailTopicQuiet
        exp_alerts:
          - exp_labels:
              alarm: topic-quiet
              cluster: c
              severity: major
              topic: orders
            exp_annotations:
              description: Producers are gone or cannot send, or there is less traffic than usual. Check on the Clients page which producers are connected.
              page: http://10.0.0.2:8080/topics/orders
              runbook_url: https://github.com/contrailmq/contrail/blob/main/docs/runbook.md#topic-quiet
              summary: orders gets 10% of what it got a week ago at this time (alarm below 30%)
