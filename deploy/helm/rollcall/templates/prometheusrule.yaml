{{- if .Values.prometheusRule.enabled }}
{{- $job := ternary (include "rollcall.job" .) "rollcall" (eq .Values.serviceMonitor.enabled true) }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "rollcall.metadata" (list . .Values.prometheusRule.labels) | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yaml" | replace `job="rollcall"` (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}
