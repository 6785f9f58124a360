# Gives each node a DNS name. Names resolve before the pods are ready, because the nodes of a new cluster must reach each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "contrail.name" . }}-nodes
  labels: {{- include "contrail.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "contrail.selector" . | nindent 4 }}
  ports:
    - {name: node, port: 7911}
---
# The entry point for clients and users. It forwards to the name server, gRPC port and console of any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "contrail.name" . }}
  labels:
    {{- include "contrail.labels" . | nindent 4 }}
    contrail/console: "true"
spec:
  selector: {{- include "contrail.selector" . | nindent 4 }}
  ports:
    - {name: name-server, port: 9876, targetPort: name-server}
    - {name: grpc, port: 8081, targetPort: grpc}
    - {name: console, port: 8080, targetPort: console}
---
# The console alone. It includes the pods that are not ready, because none is ready while the cluster has no majority. Its name
# resolves to all pods, so that a client can skip those that are down.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "contrail.name" . }}-console
  labels: {{- include "contrail.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "contrail.selector" . | nindent 4 }}
  ports:
    - {name: console, port: 8080, targetPort: console}
{{- if gt (int .Values.nodes) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "contrail.name" . }}
  labels: {{- include "contrail.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "contrail.selector" . | nindent 6 }}
{{- end }}
{{- if .Values.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "contrail.name" . }}
  labels:
    {{- include "contrail.labels" . | nindent 4 }}
    {{- with .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  jobLabel: app.kubernetes.io/name # the alert rules expect the job name "contrail"
  selector:
    matchLabels:
      {{- include "contrail.selector" . | nindent 6 }}
      contrail/console: "true"
  endpoints:
    - port: console
      interval: 15s
      relabelings: # for the links in dashboards and alerts
        - {action: replace, targetLabel: contrail_console, replacement: {{ include "contrail.consoleURL" . | replace "$" "$$" | quote }}}
      {{- if .Values.serviceMonitor.basicAuthSecret }}
      basicAuth:
        username: {name: {{ .Values.serviceMonitor.basicAuthSecret | quote }}, key: username}
        password: {name: {{ .Values.serviceMonitor.basicAuthSecret | quote }}, key: password}
      {{- else if include "contrail.scrapesAsAdmin" . }}
      basicAuth:
        username: {name: {{ include "contrail.name" . }}-config, key: admin.name}
        password: {name: {{ include "contrail.secret" . | quote }}, key: admin.secret}
      {{- end }}
      {{- with .Values.serviceMonitor.tlsConfig }}
      scheme: https
      tlsConfig: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
