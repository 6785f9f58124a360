{{/* Is empty if the chart is rendered without access to the cluster, where lookup finds nothing and cannot be trusted. */}}
{{- define "contrail.connected" -}}
{{- if lookup "v1" "Secret" .Release.Namespace "" }}true{{ end -}}
{{- end }}

{{/* Converts a quantity such as 1.5Ti to bytes, because the API server stores it in another form, here 1536Gi, or 1319413953331200m for 1.2Ti. */}}
{{- define "contrail.bytes" -}}
{{- $unit := regexFind "[mkKMGTP]i?$" (toString .) -}}
{{- $factors := dict "m" 1e-3 "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 "Pi" 1125899906842624 -}}
{{- mulf (trimSuffix $unit (toString .)) (get $factors $unit) | int64 -}}
{{- end }}

{{/* Fails if the volume claim template would change. The API server would reject that only after Helm had applied the other objects. */}}
{{- define "contrail.checkStorage" -}}
{{- $name := include "contrail.name" . -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $claim := (first .spec.volumeClaimTemplates).spec -}}
{{- $size := $claim.resources.requests.storage -}}
{{- $class := $claim.storageClassName | default "" -}}
{{- $kubectl := printf "kubectl -n %s" $.Release.Namespace -}}
{{- $orphan := printf "%s delete statefulset %s --cascade=orphan" $kubectl $name -}}
{{- if ne (include "contrail.bytes" $size) (include "contrail.bytes" $.Values.storage.size) -}}
{{- $patch := printf `%s patch pvc data-%s-N -p '{"spec":{"resources":{"requests":{"storage":"%v"}}}}'` $kubectl $name $.Values.storage.size -}}
{{- fail (printf "storage.size is %v, but the StatefulSet has %v and Kubernetes cannot change it. Nothing was changed. Expand the volume of each pod N with `%s`, run `%s`, which leaves the pods running, and upgrade again" $.Values.storage.size $size $patch $orphan) -}}
{{- end -}}
{{- if ne $class ($.Values.storage.className | default "") -}}
{{- fail (printf "storage.className is %q, but the StatefulSet has %q and Kubernetes cannot change it. Nothing was changed. To use the class for new volumes only, run `%s`, which leaves the pods running, and upgrade again" $.Values.storage.className $class $orphan) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
Fails if an upgrade from a chart up to 0.7.0, whose default was observe, would start to enforce access control. A template cannot
tell whether the user has asked for that, and clients without credentials would be rejected.
*/}}
{{- define "contrail.checkAccess" -}}
{{- with lookup "v1" "Secret" .Release.Namespace (printf "%s-config" (include "contrail.name" .)) -}}
{{- $version := dig "metadata" "labels" "app.kubernetes.io/version" "" . -}}
{{- $old := index .data "node.yaml" | b64dec | fromYaml -}}
{{- $oldMode := get $old "access.mode" | default $old.access.mode | toString -}}
{{- $enforces := eq (include "contrail.config" $ | fromYaml).access.mode "enforce" -}}
{{- $observedByDefault := not (regexMatch `^(0\.([89]|[1-9][0-9])|[1-9][0-9]*)\.` $version) -}}
{{- if and $observedByDefault $enforces (ne $oldMode "enforce") -}}
{{- fail (printf "this chart enforces access control by default, but the release has access.mode: %s, so clients without credentials would be rejected. Nothing was changed. Add `--set access.mode=%[1]s`, and enforce in a later upgrade (docs/access.md)" $oldMode) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/* A hash of the values that a rollback must not change. Revisions compare it, so its inputs must stay the same in later charts. */}}
{{- define "contrail.layout" -}}
{{- $retired := .Values.retiredIds | default list | sortAlpha -}}
{{- $storage := list (include "contrail.bytes" .Values.storage.size) (.Values.storage.className | default "") -}}
{{- list (include "contrail.ids" .) $retired $storage (include "contrail.secret" .) | toJson | sha256sum | trunc 8 -}}
{{- end }}

{{/* The layouts of this and all earlier revisions, separated by spaces. */}}
{{- define "contrail.layouts" -}}
{{- $config := lookup "v1" "Secret" .Release.Namespace (printf "%s-config" (include "contrail.name" .)) -}}
{{- $earlier := dig "metadata" "annotations" "contrail/layouts" "" $config | splitList " " -}}
{{- append $earlier (include "contrail.layout" .) | compact | uniq | join " " -}}
{{- end }}

{{/* Fails if a section of the value config has a name that a node would reject. It takes the known names, a prefix and the section. */}}
{{- define "contrail.checkSettings" -}}
{{- range $key, $value := .section -}}
{{- $name := printf "%s%s" $.prefix $key -}}
{{- $isSetting := false -}}
{{- $isSection := false -}}
{{- $siblings := list -}}
{{- range $known := $.known -}}
{{- $isSetting = or $isSetting (hasPrefix (printf "%s." $known) (printf "%s." $name)) -}}
{{- $isSection = or $isSection (hasPrefix (printf "%s." $name) $known) -}}
{{- if hasPrefix $.prefix $known }}{{ $siblings = trimPrefix $.prefix $known | splitList "." | first | append $siblings }}{{ end -}}
{{- end -}}
{{- if hasPrefix "shutdown." $name -}}
{{- fail (printf "config.%s must agree with the pods' grace period: use the chart's update section instead. Nothing was changed" $name) -}}
{{- else if and $isSection (kindIs "map" $value) -}}
{{- include "contrail.checkSettings" (dict "known" $.known "prefix" (printf "%s." $name) "section" $value) -}}
{{- else if not (or $isSetting $isSection) -}}
{{- fail (printf "config.%s is not a setting. Nothing was changed. The names at that level are: %s" $name (uniq $siblings | join ", ")) -}}
{{- end -}}
{{- end -}}
{{- end }}

{{/*
Fails if an update would stop a second pod. The StatefulSet controller begins with the last pod, whatever the state of the others.
An update may proceed if the majority is lost anyway, or if it gives the missing pod a new node ID.
*/}}
{{- define "contrail.checkPods" -}}
{{- $name := include "contrail.name" . -}}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $replicas := dig "spec" "replicas" 0 $set | int -}}
{{- $degraded := lt (dig "status" "readyReplicas" 0 $set | int) $replicas -}}
{{- $forced := eq (int (include "contrail.update" . | fromYaml).forceRevision) .Release.Revision -}}
{{- if and $degraded (not $forced) -}}
{{- $config := lookup "v1" "Secret" .Release.Namespace (printf "%s-config" $name) -}}
{{- $oldNodes := dig "data" "node.yaml" "" $config | b64dec | fromYaml | dig "replication" "nodes" list -}}
{{- $retired := toStrings (.Values.retiredIds | default list) -}}
{{- $ready := 0 -}}
{{- $down := list -}}
{{- range $i := until $replicas -}}
{{- $pod := lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $i) -}}
{{- $isReady := false -}}
{{- range dig "status" "conditions" list $pod }}{{ $isReady = or $isReady (and (eq .type "Ready") (eq .status "True")) }}{{ end -}}
{{- $isRetired := and (lt $i (len $oldNodes)) (has (toString (index $oldNodes $i).id) $retired) -}}
{{- $isLast := eq (add1 $i) $replicas -}}
{{- if $isReady }}{{ $ready = add1 $ready }}{{ else if not (or $isLast $isRetired) }}{{ $down = append $down (printf "%s-%d" $name $i) }}{{ end -}}
{{- end -}}
{{- if and $down (gt (mul 2 $ready) $replicas) -}}
{{- fail (printf "pod %s is not ready, and an update would stop another one. Nothing was changed. Upgrade again once it is ready. If this upgrade is what repairs it, add `--set update.forceRevision=%d`, and then run `kubectl -n %s delete pod %s`" (first $down) .Release.Revision .Release.Namespace (join " " $down)) -}}
{{- end -}}
{{- end -}}
{{- end }}
