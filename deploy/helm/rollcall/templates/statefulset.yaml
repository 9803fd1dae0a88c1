{{- $name := include "rollcall.name" . -}}
{{- $replicas := int .Values.replicas -}}
{{- $cluster := gt $replicas 1 -}}
{{- $service := ternary (printf "%s-members" $name) $name $cluster -}}
{{- $pod := include "rollcall.pod" . -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- $members := int (include "rollcall.members" $) -}}
  {{- $shrinks := lt $replicas (int .spec.replicas) -}}
  {{- $restarts := ne (dig "annotations" "checksum/pod" "" .metadata) (sha256sum $pod) -}}
  {{- $rolling := ne (dig "status" "currentRevision" "" .) (dig "status" "updateRevision" "" .) -}}
  {{- if and $cluster (ne .spec.serviceName $service) -}}
    {{- fail (printf "replicas: to turn one server into a cluster, first run `kubectl -n %s delete statefulset %s`; the volume stays" $.Release.Namespace $name) -}}
  {{- else if ne .spec.serviceName $service -}}
    {{- fail "replicas: a cluster cannot become one server; restore a backup into a new release" -}}
  {{- else if and $shrinks (le (mul 2 $replicas) $members) -}}
    {{- fail (printf "replicas: more than half of the %d members must remain; scale down in steps, and remove the members that are gone after each" $members) -}}
  {{- else if and $shrinks (or $restarts $rolling) -}}
    {{- fail "replicas: fewer members cannot also restart, because the cluster could lose its majority; finish the other changes first, and then change only replicas" -}}
  {{- else if and $restarts (gt $members $replicas) -}}
    {{- fail (printf "this change restarts the pods, but %s" (include "rollcall.surplus" $)) -}}
  {{- end -}}
  {{- include "rollcall.protectMajority" (list $ . $restarts) -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
  annotations:
    checksum/pod: {{ sha256sum $pod }}
spec:
  serviceName: {{ quote $service }}
  replicas: {{ empty .Values.recover | ternary $replicas 0 }}
  # New members wait for each other, so all have to start at once. And only so is a pod that does
  # not become ready replaced when the manifest is corrected.
  podManagementPolicy: Parallel
  # Without a partition, the first pod keeps its earlier revision if it is deleted while a rollout is stuck.
  updateStrategy: {type: {{ include "rollcall.isManualRollout" . | empty | ternary "RollingUpdate" "OnDelete" }}}
  selector: {matchLabels: { {{- include "rollcall.selector" . -}} }}
  template:
    {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    # Kubernetes adds apiVersion and kind, so without them Argo CD may report a difference.
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
