{{- if dig "prometheusRule" "enabled" false .Values.AsMap }}
{{- if not .Values.serviceMonitor.enabled }}
{{- fail "prometheusRule.enabled requires serviceMonitor.enabled, because the rules would report every pod as down" }}
{{- end }}
{{- $name := include "contrail.name" . }}
{{- /* The placeholders are replaced in JSON, where every string is quoted, so that a name such as 123 stays a string. */}}
{{- $text := .Files.Get "rules.yaml" | fromYaml | toJson | replace "__NAMESPACE__" .Release.Namespace | replace "__SERVICE__" $name }}
{{- $spec := $text | replace "__CONSOLE__" (include "contrail.consoleURL" . | toJson | trimAll `"`) | fromJson }}
{{- /* The first group has the rule that records whether a pod is up. Repeat it for each pod that the release should have. */}}
{{- $pods := first $spec.groups }}
{{- $rules := list }}
{{- range $n := until (int .Values.nodes) }}
{{- $rules = first $pods.rules | toJson | replace "__POD__" (printf "%s-%d" $name $n) | fromJson | append $rules }}
{{- end }}
{{- $_ := set $pods "rules" $rules }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- include "contrail.labels" . | nindent 4 }}
    {{- with .Values.prometheusRule.labels | default .Values.serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
