{{/* The name of the objects. It is valid for a Service, and leaves room for what Kubernetes appends. */}}
{{- define "rollcall.name" -}}
{{- $name := .Release.Name | replace "." "-" -}}
{{- if not (regexMatch "^[a-z]" $name) }}{{ $name = printf "rollcall-%s" $name }}{{ end -}}
{{- if not (contains "rollcall" $name) }}{{ $name = printf "%s-rollcall" $name }}{{ end -}}
{{- if gt (len $name) 52 }}{{ $name = printf "%s-%s" (trunc 45 $name) (sha256sum $name | trunc 6) }}{{ end -}}
{{- .Values.fullnameOverride | default $name -}}
{{- end }}

{{/* The selector of a StatefulSet cannot change, and the plain manifests have always had this one. */}}
{{- define "rollcall.selector" -}}
app.kubernetes.io/name: {{ include "rollcall.name" . | quote }}
{{- end }}

{{- define "rollcall.labels" -}}
{{ include "rollcall.selector" . }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The metadata of an object. The arguments are the root and further labels. */}}
{{- define "rollcall.metadata" -}}
{{- $root := first . -}}
name: {{ include "rollcall.name" $root | quote }}
labels:
  {{- merge (include "rollcall.labels" $root | fromYaml) (last . | default dict) | toYaml | nindent 2 }}
{{- end }}

{{- define "rollcall.tlsSecret" -}}
{{ .Values.tls.secretName | default (printf "%s-tls" (include "rollcall.name" .)) | quote }}
{{- end }}

{{/* The job in Prometheus. Alerts treat the servers of one job as one cluster. */}}
{{- define "rollcall.job" -}}
{{ .Release.Namespace }}/{{ include "rollcall.name" . }}
{{- end }}

{{/* The settings file of the server. */}}
{{- define "rollcall.settings" -}}
{{- $settings := deepCopy (.Values.settings | default dict) -}}
{{- range list "listen" "grpc-listen" "advertise" "data-dir" "admin-password-file" "cluster-listen" "cluster-advertise" "cluster-secret-file" "join" "bootstrap-expect" -}}
  {{- if hasKey $settings . }}{{ fail (printf "settings.%s: the chart sets it; remove it" .) }}{{ end -}}
{{- end -}}
{{- $tls := get $settings "tls" | default dict -}}
{{- range list "cert" "key" "mode" -}}
  {{- if or (hasKey $tls .) (hasKey $settings (printf "tls.%s" .)) }}{{ fail (printf "settings.tls.%s: use the values tls.enabled, tls.secretName and tls.only" .) }}{{ end -}}
{{- end -}}
{{- if and .Values.tls.only (not .Values.tls.enabled) }}{{ fail "tls.only: it needs tls.enabled" }}{{ end -}}
{{- if and .Values.tls.only (or (hasKey $tls "client-ca") (hasKey $settings "tls.client-ca")) -}}
  {{- fail "tls.only: with settings.tls.client-ca, the probes of Kubernetes would fail, because they have no certificate" -}}
{{- end -}}
{{- if .Values.tls.enabled -}}
  {{- $files := dict "cert" "/etc/rollcall/tls/tls.crt" "key" "/etc/rollcall/tls/tls.key" "mode" (ternary "only" "both" (eq .Values.tls.only true)) -}}
  {{- $_ := set $settings "tls" (merge $files $tls) -}}
{{- end -}}
{{- if kindIs "bool" $settings.auth }}{{/* Helm reads on and off as booleans. */}}
  {{- $_ := set $settings "auth" (ternary "on" "off" $settings.auth) -}}
{{- end -}}
{{- set $settings "admin-password-file" "/etc/rollcall/secrets/admin-password" | toYaml -}}
{{- end }}
