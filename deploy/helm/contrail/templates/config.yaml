# The configuration is a Secret because the ClickHouse URL may contain a password.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "contrail.name" . }}-config
  labels: {{- include "contrail.labels" . | nindent 4 }}
stringData:
  node.yaml: |
    {{- include "contrail.config" . | nindent 4 }}
{{- if not .Values.existingSecret }}
{{- $old := lookup "v1" "Secret" .Release.Namespace (include "contrail.secret" .) }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "contrail.secret" . }}
  labels: {{- include "contrail.labels" . | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep # the cluster key is needed to decrypt the user secrets stored on the volumes
{{- if $old }}
data:
  cluster.key: {{ index $old.data "cluster.key" }}
  admin.secret: {{ index $old.data "admin.secret" }}
{{- else }}
stringData:
  cluster.key: {{ randAlphaNum 64 }}
  admin.secret: {{ randAlphaNum 32 }}
{{- end }}
{{- end }}
