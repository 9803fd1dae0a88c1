{{- /*
Before an upgrade changes the pods, the new image checks the new settings. A rollout that fails stops at
the first pod, but Kubernetes gives the faulty revision to pods that it has to create meanwhile, too.

Tools that only render the chart find no StatefulSet, and get no Job. Argo CD would run it before every
sync, even the first, where it would wait for the Secrets that the sync is to create.
*/ -}}
{{- $name := include "rollcall.name" . -}}
{{- $template := include "rollcall.pod" . -}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- $wanted := and (not (empty $running)) (ne (toString .Values.upgradeCheck) "false") -}}
{{- if eq (dig "metadata" "annotations" "checksum/pod" "" $running) (sha256sum $template) }}{{ $wanted = false }}{{ end -}}
{{- /* The Job could not start without the Secret, or with a volume that only a single server can mount. */ -}}
{{- if and $wanted (not .Values.existingSecret) (not (lookup "v1" "Secret" .Release.Namespace $name)) }}{{ $wanted = false }}{{ end -}}
{{- range .Values.extraVolumes }}{{ if and .persistentVolumeClaim (eq (int $.Values.replicas) 1) }}{{ $wanted = false }}{{ end }}{{ end -}}
{{- if $wanted -}}
{{- $check := printf "%s-check" $name -}}
{{- $pod := fromYaml $template -}}
{{- $container := omit (first $pod.spec.containers) "ports" "lifecycle" "startupProbe" "livenessProbe" "readinessProbe" "resources" "envFrom" -}}
{{- $_ := set $container "args" (append $container.args "--check") -}}
{{- if gt (int .Values.replicas) 1 -}}
  {{- /* Before the upgrade, the ConfigMap of the members is outdated or missing. */ -}}
  {{- range $key, $value := include "rollcall.joinVariables" . | fromYaml -}}
    {{- $_ = set $container "env" (prepend $container.env (dict "name" $key "value" $value)) -}}
  {{- end -}}
{{- end -}}
{{- $_ = set $container "resources" (dict "requests" (dict "cpu" "50m" "memory" "128Mi") "limits" ((.Values.resources).limits | default dict)) -}}
{{- $volumes := list (dict "name" "data" "emptyDir" dict) (dict "name" "config" "configMap" (dict "name" $check)) -}}
{{- range $pod.spec.volumes }}{{ if ne .name "config" }}{{ $volumes = append $volumes . }}{{ end }}{{ end -}}
{{- $spec := omit $pod.spec "topologySpreadConstraints" "affinity" -}}
{{- with ($pod.spec.affinity).nodeAffinity }}{{ $_ = set $spec "affinity" (dict "nodeAffinity" .) }}{{ end -}}
{{- $_ = set $spec "containers" (list $container) -}}
{{- $_ = set $spec "volumes" $volumes -}}
{{- $_ = set $spec "restartPolicy" "Never" -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ quote $check }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: '-1'
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data:
  rollcall.yaml: |
    {{- include "rollcall.settings" . | nindent 4 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ quote $check }}
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # A pod that cannot start fails the Job within Helm's default timeout of 5 minutes.
  activeDeadlineSeconds: 240
  template:
    metadata: {{- include "rollcall.jobPodMetadata" . | nindent 6 }}
    spec: {{- toYaml $spec | nindent 6 }}
{{- end }}
