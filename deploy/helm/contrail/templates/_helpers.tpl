{{- define "contrail.name" -}}
{{- .Release.Name | trunc 50 | trimSuffix "-" -}}
{{- end }}

{{- define "contrail.labels" -}}
{{ include "contrail.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{- define "contrail.selector" -}}
app.kubernetes.io/name: contrail
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "contrail.secret" -}}
{{- .Values.existingSecret | default (printf "%s-keys" (include "contrail.name" .)) -}}
{{- end }}

{{/* A node's DNS name, which stays the same when the pod's IP address changes. */}}
{{- define "contrail.host" -}}
{{- $name := include "contrail.name" .root -}}
{{- printf "%s-%d.%s-nodes.%s.svc" $name .node $name .root.Release.Namespace -}}
{{- end }}

{{/* The node IDs of the pods, separated by spaces. */}}
{{- define "contrail.ids" -}}
{{- $ids := .Values.nodeIds | default (untilStep 1 (int (add1 .Values.nodes)) 1) -}}
{{- if ne (len $ids) (int .Values.nodes) -}}
{{- fail (printf "nodeIds has %d IDs, but nodes is %d" (len $ids) (int .Values.nodes)) -}}
{{- end -}}
{{- join " " $ids -}}
{{- end }}

{{/* The replication section. An upgrade preserves the initial members (founders), and fails if it would drop a node or change the broker groups. */}}
{{- define "contrail.replication" -}}
{{- $root := . -}}
{{- $ids := splitList " " (include "contrail.ids" .) -}}
{{- $all := concat $ids (toStrings (.Values.retiredIds | default list)) -}}
{{- if or (ne (len (uniq $all)) (len $all)) (gt (len $all) 9) -}}
{{- fail (printf "nodeIds and retiredIds must be at most 9 different IDs, but are %v" $all) -}}
{{- end -}}
{{- $nodes := list -}}
{{- range $i, $id := $all -}}
{{- $host := lt $i (len $ids) | ternary (include "contrail.host" (dict "root" $root "node" $i)) (printf "retired-%s.invalid" $id) -}}
{{- $brokers := dict -}}
{{- range $n, $group := $root.Values.brokerGroups -}}
{{- $_ := set $brokers $group (printf "%s:%d" $host (add 10911 (mul 10 $n))) -}}
{{- end -}}
{{- $nodes = append $nodes (dict "id" (int $id) "listen" (printf "%s:7911" $host) "nameServer" (printf "%s:9876" $host) "grpc" (printf "%s:8081" $host) "brokers" $brokers) -}}
{{- end -}}
{{- $founders := .Values.founders | default list -}}
{{- with lookup "v1" "Secret" .Release.Namespace (printf "%s-config" (include "contrail.name" .)) -}}
{{- $old := (index .data "node.yaml" | b64dec | fromYaml).replication -}}
{{- $oldIds := list -}}
{{- range $old.nodes -}}
{{- $oldIds = append $oldIds .id -}}
{{- if not (has (toString .id) $all) -}}
{{- fail (printf "node %v is missing from nodeIds and retiredIds: move its replicas to other nodes, and add it to retiredIds" .id) -}}
{{- end -}}
{{- end -}}
{{- $oldGroups := keys (first $old.nodes).brokers | sortAlpha -}}
{{- if not (deepEqual $oldGroups (sortAlpha $root.Values.brokerGroups)) -}}
{{- fail (printf "brokerGroups must stay %v: add a broker group with `contrail cluster add-group`" $oldGroups) -}}
{{- end -}}
{{- $founders = $founders | default $old.founders | default $oldIds -}}
{{- end -}}
{{- if and .Values.retiredIds (not $founders) -}}
{{- fail "set founders to the node IDs that the cluster was first installed with" -}}
{{- end -}}
{{- $r := dict "id" (int (first $ids)) "keyFile" "/etc/contrail/keys/cluster.key" "nodes" $nodes -}}
{{- if and $founders (lt (len $founders) (len $all)) -}}
{{- $_ := set $r "founders" $founders -}}
{{- end -}}
{{- toYaml $r -}}
{{- end }}

{{- define "contrail.externalPort" -}}
{{- .Values.external.port | default (eq (toString .Values.external.type) "NodePort" | ternary 30877 9877) -}}
{{- end }}

{{/* The external section. Its ports match those of the Service in external.yaml. */}}
{{- define "contrail.external" -}}
{{- $e := .Values.external -}}
{{- $host := required "set external.host to the host name or IP address that clients dial" $e.host -}}
{{- $port := int (include "contrail.externalPort" .) -}}
listen: ":9877"
advertise: {{ printf "%s:%d" $host $port | quote }}
tls: {{ $e.tls | default "" | quote }}
trustedProxies: {{ $e.trustedProxies | default list | toJson }}
{{- if $e.applicationsOnly }}
applicationsOnly: true
{{- end }}
{{- with $e.brokerPorts }}
brokers:
{{- range $n, $group := . }}
  {{ quote $group }}: {listen: ":{{ add 9878 $n }}", advertise: {{ printf "%s:%d" $host (add $port 1 $n) | quote }}}
{{- end }}
{{- end }}
{{- end }}

{{/* The configuration that all nodes share. Each pod selects its own node with serve --id. */}}
{{- define "contrail.config" -}}
{{- $name := include "contrail.name" . -}}
{{- $hosts := list -}}
{{- range $service := list $name (printf "%s-console" $name) -}}
{{- $short := printf "%s.%s" $service $.Release.Namespace -}}
{{- $full := printf "%s.svc.%s" $short ($.Values.clusterDomain | default "cluster.local" | trimAll ".") -}}
{{- $hosts = concat $hosts (list $service $short (printf "%s.svc" $short) $full) -}}
{{- end -}}
{{- $hosts = concat $hosts .Values.consoleHosts -}}
{{- $c := dict "dir" "/var/lib/contrail"
  "console" (dict "listen" "0.0.0.0:8080" "hosts" $hosts)
  "access" (dict "mode" .Values.access.mode "secretFile" "/etc/contrail/keys/admin.secret")
  "trail" (dict "engine" .Values.trail.engine) -}}
{{- $_ := set $c "replication" (include "contrail.replication" . | fromYaml) -}}
{{- if dig "external" "enabled" false .Values.AsMap -}}
{{- $_ := set $c "external" (include "contrail.external" . | fromYaml) -}}
{{- end -}}
{{- /* An upgrade with --reuse-values from an older chart has no tls section. */ -}}
{{- $tls := merge (deepCopy (.Values.tls | default dict)) (dict "console" "disabled" "replication" "disabled") -}}
{{- if .Values.tlsSecret -}}
{{- $pair := dict "cert" "/etc/contrail/tls/tls.crt" "key" "/etc/contrail/tls/tls.key" -}}
{{- $ca := "/etc/contrail/tls/ca.crt" -}}
{{- $_ := set $c "grpc" (deepCopy $pair) -}}
{{- if $tls.verifyNodes -}}
{{- $_ := set $c.grpc "ca" $ca -}}
{{- end -}}
{{- if ne $tls.console "disabled" -}}
{{- $_ := set $c "console" (merge (dict "tls" $tls.console) $pair $c.console) -}}
{{- end -}}
{{- if ne $tls.replication "disabled" -}}
{{- $_ := set $c.replication "tls" (merge (dict "mode" $tls.replication "ca" $ca) $pair) -}}
{{- end -}}
{{- else if or $tls.verifyNodes (ne $tls.console "disabled") (ne $tls.replication "disabled") -}}
{{- fail "tls.console, tls.replication and tls.verifyNodes require tlsSecret" -}}
{{- end -}}
{{- /* By default the trail is stored on the first initial member. If that node is retired, use the first pod. */ -}}
{{- $ids := splitList " " (include "contrail.ids" .) -}}
{{- if and $c.replication.founders (not (has (first (sortAlpha $c.replication.founders)) $ids)) -}}
{{- $_ := set $c.trail "node" (int (first $ids)) -}}
{{- end -}}
{{- /* The trail's standby replica is on the second initial member. If that node is retired, use the first pod that does not already store the trail. */ -}}
{{- $founders := sortAlpha ($c.replication.founders | default list) -}}
{{- if and (gt (len $founders) 1) (not (has (index $founders 1) $ids)) -}}
{{- with without $ids (toString ($c.trail.node | default (first $founders))) -}}
{{- $_ := set $c.trail "standbyNode" (int (first .)) -}}
{{- end -}}
{{- end -}}
{{- $c = mergeOverwrite $c (deepCopy .Values.config) -}}
{{- /* A gRPC client keeps dialing a pod's old IP address for up to a minute, so its routes name the Service instead. */ -}}
{{- if not (or (hasKey $c "grpc.advertise") (hasKey ($c.grpc | default dict) "advertise")) -}}
{{- $_ := set $c "grpc" (set ($c.grpc | default dict) "advertise" (printf "%s.%s.svc:8081" $name .Release.Namespace)) -}}
{{- end -}}
{{- /* Notifications link to alerts.pageURL, so the console must accept its host. The default is the port-forward of NOTES.txt. */ -}}
{{- with get $c "alerts.pageURL" | default (dig "pageURL" "" ($c.alerts | default dict)) -}}
{{- $_ := set $c.console "hosts" (append ($c.console.hosts | default list) (urlParse .).host) -}}
{{- else -}}
{{- $scheme := eq (get $c "console.tls" | default $c.console.tls | toString) "enforcing" | ternary "https" "http" -}}
{{- $path := get $c "console.basePath" | default $c.console.basePath | default "" | trimSuffix "/" -}}
{{- $_ := unset $c "alerts.pageURL" -}}
{{- $_ := set $c "alerts" (set ($c.alerts | default dict) "pageURL" (printf "%s://localhost:8080%s" $scheme $path)) -}}
{{- end -}}
{{- /* Helm parses an unquoted off as false, in keys as well as values, so convert it back. */ -}}
{{- range $section, $key := dict "access" "mode" "trail" "engine" -}}
{{- if eq (toString (index $c $section $key)) "false" -}}
{{- $_ := set (index $c $section) $key "off" -}}
{{- end -}}
{{- end -}}
{{- range dig "alerts" "rules" dict $c -}}
{{- if hasKey . "false" -}}
{{- $_ := unset (set . "off" (get . "false")) "false" -}}
{{- end -}}
{{- end -}}
{{- toYaml $c -}}
{{- end }}

{{/* The URL at which people open the console, without a trailing slash. */}}
{{- define "contrail.consoleURL" -}}
{{- $c := include "contrail.config" . | fromYaml -}}
{{- get $c "alerts.pageURL" | default (dig "pageURL" "" ($c.alerts | default dict)) | trimSuffix "/" -}}
{{- end }}

{{/* Is not empty if Prometheus must sign in and has no user of its own. Only the admin exists when a cluster is installed. */}}
{{- define "contrail.scrapesAsAdmin" -}}
{{- $enforced := eq (include "contrail.config" . | fromYaml).access.mode "enforce" -}}
{{- if and $enforced .Values.serviceMonitor.enabled (not .Values.serviceMonitor.basicAuthSecret) }}true{{ end -}}
{{- end }}

{{/* The update section with its defaults, which an upgrade with --reuse-values from an older chart lacks. */}}
{{- define "contrail.update" -}}
{{- $update := dict "minReadySeconds" 65 "balancerSeconds" 20 "drainSeconds" 75 "keepMajoritySeconds" 3600 -}}
{{- range $key, $value := .Values.update }}{{ $_ := set $update $key $value }}{{ end -}}
{{- toYaml $update -}}
{{- end }}

{{/* A shell command that sets $1 to the pod's node ID. A pod's name ends in its ordinal. */}}
{{- define "contrail.selectId" -}}
set -- {{ include "contrail.ids" . }}; shift "${HOSTNAME##*-}"
{{- end }}

{{/* The fields that the node's container and the restore's have in common. */}}
{{- define "contrail.container" -}}
{{- $update := include "contrail.update" . | fromYaml -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
env:
  {{- with .Values.env }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
  # Older images ignore these variables, but would reject the same settings in the file.
  - {name: CONTRAIL_SHUTDOWN_BALANCER_DELAY, value: "{{ int $update.balancerSeconds }}s"}
  - {name: CONTRAIL_SHUTDOWN_DRAIN_FOR, value: "{{ int $update.drainSeconds }}s"}
  - {name: CONTRAIL_SHUTDOWN_KEEP_MAJORITY_FOR, value: "{{ int $update.keepMajoritySeconds }}s"}
{{- with .Values.envFrom }}
envFrom: {{- toYaml . | nindent 2 }}
{{- end }}
securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
resources: {{- toYaml .Values.resources | nindent 2 }}
volumeMounts:
  - {name: data, mountPath: /var/lib/contrail}
  - {name: config, mountPath: /etc/contrail/node.yaml, subPath: node.yaml, readOnly: true}
  - {name: keys, mountPath: /etc/contrail/keys, readOnly: true}
  {{- if .Values.tlsSecret }}
  - {name: tls, mountPath: /etc/contrail/tls, readOnly: true}
  {{- end }}
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
