apiVersion: 1
providers:
  - name: Contrail
    folder: Contrail
    type: file
    allowUiUpdates: false
    options:
      path: /var/lib/grafana/dashboards/contrail # put the JSON files from dashboards/ here
