# Example Prometheus configuration for a three-node cluster; see docs/monitoring.md. Copy alerts/prometheus/contrail.rules.yaml next to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - contrail.rules.yaml

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  - job_name: contrail # the alert rules expect this job name
    # To store the series that describe the whole cluster only once, instead of once for each node:
    # params: {once: ["true"]}
    # With access.mode: enforce, authenticate as a user with the Get permission on the cluster:
    # basic_auth: {username: prometheus, password_file: /etc/prometheus/contrail.secret}
    # If the consoles have certificates (console.cert), use HTTPS:
    # scheme: https
    # tls_config: {ca_file: /etc/prometheus/contrail-ca.crt}
    static_configs:
      - targets: ["10.0.0.1:8080", "10.0.0.2:8080", "10.0.0.3:8080"] # console.listen of each node; a name must be in console.hosts
        # Links in alerts and dashboards lead to a node that is up. If users reach the console at a different address, set it here:
        # labels: {contrail_console: "https://contrail.example.com"}
