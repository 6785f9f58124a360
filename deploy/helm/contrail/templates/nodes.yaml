{{- include "contrail.checkStorage" . -}}
{{- include "contrail.checkSettings" (dict "known" (regexFindAll `\S+` (.Files.Get "settings.txt") -1) "prefix" "" "section" .Values.config) -}}
{{- include "contrail.checkPods" . -}}
{{- include "contrail.checkAccess" . -}}
{{- $update := include "contrail.update" . | fromYaml -}}
{{- $zones := .Values.zoneSpread | default "preferred" -}}
{{- $user := .Values.runAsUser | default 10001 -}}
{{- $group := dig "runAsGroup" 10001 .Values.AsMap -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "contrail.name" . }}
  labels: {{- include "contrail.labels" . | nindent 4 }}
spec:
  serviceName: {{ include "contrail.name" . }}-nodes
  replicas: {{ .Values.nodes }}
  podManagementPolicy: Parallel # a new cluster needs all nodes to start; updates still replace one pod at a time
  minReadySeconds: {{ int $update.minReadySeconds }}
  selector:
    matchLabels: {{- include "contrail.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "contrail.labels" . | nindent 8 }}
      annotations:
        contrail/config: {{ include "contrail.config" . | sha256sum }} # restarts the pods when the configuration changes
        {{- range $key, $value := .Values.podAnnotations }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
    spec:
      # An upper limit. A node exits as soon as its clients have moved and the other nodes have a majority.
      terminationGracePeriodSeconds: {{ add 30 (max $update.drainSeconds $update.keepMajoritySeconds) }}
      securityContext:
        runAsNonRoot: true
        {{- if ne (toString $user) "auto" }}
        runAsUser: {{ int $user }}
        runAsGroup: {{ int $group }}
        fsGroup: {{ int $group }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "contrail.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "contrail.selector" . | nindent 20 }}
          {{- end }}
      {{- if ne $zones "none" }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ eq $zones "required" | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector:
            matchLabels: {{- include "contrail.selector" . | nindent 14 }}
      {{- end }}
      {{- if dig "restore" "from" "" .Values.AsMap }}
      initContainers:
        - name: restore
          {{- include "contrail.container" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              if [ ! -e /var/lib/contrail/restoring ] && ls -d /var/lib/contrail/*/log > /dev/null 2>&1; then
                echo "the volume already has data, so nothing is restored"
                exit 0
              fi
              id=$({{ include "contrail.selectId" . }}; echo "$1")
              exec contrail restore --config /etc/contrail/node.yaml --id "$id" "$@"
            - restore
          args: {{ prepend (.Values.restore.flags | default list) .Values.restore.from | toJson }}
      {{- end }}
      containers:
        - name: contrail
          {{- include "contrail.container" . | nindent 10 }}
          command: [sh, -c, '{{ include "contrail.selectId" . }}; exec contrail serve --config /etc/contrail/node.yaml --id "$1"']
          ports:
            - {name: name-server, containerPort: 9876}
            - {name: grpc, containerPort: 8081}
            - {name: console, containerPort: 8080}
            - {name: node, containerPort: 7911}
            {{- range $n, $group := .Values.brokerGroups }}
            - {name: broker-{{ $n }}, containerPort: {{ add 10911 (mul 10 $n) }}}
            {{- end }}
          # The console answers health checks in plain HTTP even if it enforces HTTPS.
          startupProbe: {httpGet: {path: /healthz, port: console}, periodSeconds: 5, failureThreshold: 120, terminationGracePeriodSeconds: 30}
          livenessProbe: {httpGet: {path: /healthz, port: console}, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6, terminationGracePeriodSeconds: 30}
          # A pod is ready once its replicas have caught up and can vote. A rolling update waits for that before it replaces the next pod.
          readinessProbe: {httpGet: {path: "/readyz?caughtUp", port: console}, periodSeconds: 5, timeoutSeconds: 5}
      volumes:
        - name: config
          secret: {secretName: {{ include "contrail.name" . }}-config, defaultMode: 0440}
        - name: keys
          secret: {secretName: {{ include "contrail.secret" . }}, defaultMode: 0440}
        {{- if .Values.tlsSecret }}
        - name: tls
          secret: {secretName: {{ .Values.tlsSecret }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage.size }}}}
