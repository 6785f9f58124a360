# Three nodes with Prometheus, Alertmanager and Grafana, for clients in the same Docker network (contrail_default):
#
#   export CONTRAIL_KEY=$(openssl rand -hex 32)      # save this key: it encrypts the nodes' traffic and stored user secrets
#   export ADMIN_SECRET=$(openssl rand -hex 16)      # save this too: it is the secret of the user admin
#   docker compose -f deploy/compose/cluster.yaml up -d
#
# Name servers: node1:9876;node2:9876;node3:9876, gRPC: node1:8081. Consoles: http://localhost:8080 to 8082, Grafana: http://localhost:3000.
# Clients need credentials (docs/access.md), unless you also export ACCESS_MODE=off.
# For clients outside that network, add cluster-external.yaml.
name: contrail
x-node: &node
  image: contrail
  stop_grace_period: 90s
  restart: unless-stopped
  configs: [{source: node, target: /etc/contrail/node.yaml}]
  secrets: [admin]
services:
  node1:
    <<: *node
    command: [--config, /etc/contrail/node.yaml, --id, "1"]
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["node1:/var/lib/contrail"]
  node2:
    <<: *node
    command: [--config, /etc/contrail/node.yaml, --id, "2"]
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node2:/var/lib/contrail"]
  node3:
    <<: *node
    command: [--config, /etc/contrail/node.yaml, --id, "3"]
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node3:/var/lib/contrail"]
  prometheus:
    image: prom/prometheus:v3.13.2
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus, "--web.external-url=http://localhost:9090"]
    ports: ["127.0.0.1:9090:9090"]
    configs: [{source: prometheus, target: /etc/prometheus/prometheus.yml}]
    secrets: [admin]
    volumes: ["../../alerts/prometheus/contrail.rules.yaml:/etc/prometheus/contrail.rules.yaml:ro", "prometheus:/prometheus"]
  alertmanager:
    image: prom/alertmanager:v0.33.1
    command: [--config.file=/etc/alertmanager/alertmanager.yml, --storage.path=/alertmanager, "--web.external-url=http://localhost:9093"]
    ports: ["127.0.0.1:9093:9093"]
    volumes: ["../prometheus/alertmanager.yaml:/etc/alertmanager/alertmanager.yml:ro"]
  grafana:
    image: grafana/grafana:13.1.3
    ports: ["127.0.0.1:3000:3000"]
    configs: [{source: datasource, target: /etc/grafana/provisioning/datasources/prometheus.yaml}]
    volumes: ["../grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro", "../../dashboards:/var/lib/grafana/dashboards/contrail:ro"]
secrets:
  admin: {environment: ADMIN_SECRET}
configs:
  node:
    content: |
      dir: /var/lib/contrail
      console: {listen: "0.0.0.0:8080", hosts: [node1, node2, node3]}
      access: {mode: "${ACCESS_MODE:-enforce}", secretFile: /run/secrets/admin}
      alerts: {pageURL: "http://localhost:8080"}
      replication:
        id: 1 # overridden by each node's --id
        key: ${CONTRAIL_KEY:?set it to the cluster key, which you can generate with openssl rand -hex 32}
        nodes:
          - {id: 1, listen: "node1:7911", nameServer: "node1:9876", grpc: "node1:8081", brokers: {broker-a: "node1:10911", broker-b: "node1:10921", broker-c: "node1:10931"}}
          - {id: 2, listen: "node2:7911", nameServer: "node2:9876", grpc: "node2:8081", brokers: {broker-a: "node2:10911", broker-b: "node2:10921", broker-c: "node2:10931"}}
          - {id: 3, listen: "node3:7911", nameServer: "node3:9876", grpc: "node3:8081", brokers: {broker-a: "node3:10911", broker-b: "node3:10921", broker-c: "node3:10931"}}
  prometheus:
    content: |
      global: {scrape_interval: 15s, evaluation_interval: 15s}
      rule_files: [contrail.rules.yaml]
      alerting: {alertmanagers: [{static_configs: [{targets: ["alertmanager:9093"]}]}]}
      scrape_configs:
        - job_name: contrail
          basic_auth: {username: admin, password_file: /run/secrets/admin}
          static_configs: # links in alerts and dashboards lead to the published ports
            - {targets: ["node1:8080"], labels: {contrail_console: "http://localhost:8080"}}
            - {targets: ["node2:8080"], labels: {contrail_console: "http://localhost:8081"}}
            - {targets: ["node3:8080"], labels: {contrail_console: "http://localhost:8082"}}
  datasource:
    content: |
      apiVersion: 1
      datasources: [{name: Prometheus, type: prometheus, access: proxy, url: "http://prometheus:9090", isDefault: true, jsonData: {timeInterval: 15s}}]
volumes: {node1: , node2: , node3: , prometheus: }
