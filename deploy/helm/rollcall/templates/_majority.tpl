{{/* "true" if Kubernetes must replace no pod by itself. The value names one revision, so a reused value has no effect. */}}
{{- define "rollcall.isManualRollout" -}}
{{- if eq (int .Values.manualRollout) .Release.Revision }}true{{ end -}}
{{- end }}

{{/* "true" if a pod is ready, and not terminating. The arguments are the root and the pod's name. */}}
{{- define "rollcall.isReady" -}}
{{- $root := first . -}}
{{- $pod := lookup "v1" "Pod" $root.Release.Namespace (last .) -}}
{{- range dig "status" "conditions" list $pod -}}
  {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) }}true{{ end -}}
{{- end -}}
{{- end }}

{{/*
Fails if an upgrade would stop a ready pod that the majority needs. The arguments are the root, the running
StatefulSet, and whether the pod template changes.

A rollout goes from the last pod to the first. It waits for each pod that it has replaced, but ignores unready
pods with lower numbers. The worst moment is therefore the restart of the last ready pod.
*/}}
{{- define "rollcall.protectMajority" -}}
{{- $root := index . 0 -}}
{{- $running := index . 1 -}}
{{- $name := include "rollcall.name" $root -}}
{{- $size := int $running.spec.replicas -}}
{{- $replicas := int $root.Values.replicas -}}
{{- $resumes := and (eq (dig "spec" "updateStrategy" "type" "" $running) "OnDelete") (lt (int (dig "status" "updatedReplicas" 0 $running)) $size) -}}
{{- $restarts := and (or (index . 2) $resumes) (not (include "rollcall.isManualRollout" $root)) -}}
{{- $shrinks := lt $replicas $size -}}
{{- /* Pods are read only if one is unready, so that an ordinary upgrade needs no permission for them. */ -}}
{{- if and (or $restarts $shrinks) (lt (int (dig "status" "readyReplicas" 0 $running)) $size) (gt $size 1) (not $root.Values.recover) -}}
  {{- $unready := list -}}
  {{- $ignored := list -}}
  {{- range until (int (min $size $replicas)) -}}
    {{- if include "rollcall.isReady" (list $root (printf "%s-%d" $name .)) -}}
      {{- $ignored = $unready -}}
    {{- else -}}
      {{- $unready = append $unready (printf "%s-%d" $name .) -}}
    {{- end -}}
  {{- end -}}
  {{- if and $shrinks $unready (le (mul 2 (sub $replicas (len $unready))) (int (include "rollcall.members" $root))) -}}
    {{- fail (printf "replicas: the remaining pods would have no majority, because these are not ready: %s. Repair them first" (join ", " $unready)) -}}
  {{- else if and $restarts (le (mul 2 (sub $size (add1 (len $ignored)))) $size) -}}
    {{- fail (printf "this change restarts the pods, which would leave no majority, because these are not ready: %s. Repair them first. If this change is the repair, add `--set manualRollout=%d`: then only the pods that you delete get the change, until the next `helm upgrade`" (join ", " $unready) $root.Release.Revision) -}}
  {{- end -}}
{{- end -}}
{{- end }}
