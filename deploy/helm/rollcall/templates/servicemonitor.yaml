{{- if .Values.serviceMonitor.enabled }}
{{- $statusPort := include "rollcall.clientCertificates" . }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "rollcall.metadata" (list . .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector: {matchLabels: { {{- include "rollcall.selector" . -}} }}
  endpoints:
    - {{ if $statusPort }}targetPort: status{{ else }}port: http{{ end }}
      path: /metrics
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ . }}
      {{- end }}
      relabelings:
        {{- if $statusPort }}
        # The Service of the members has the same pods.
        - {action: keep, sourceLabels: [__meta_kubernetes_service_name], regex: {{ include "rollcall.name" . | quote }}}
        {{- end }}
        - {action: replace, targetLabel: job, replacement: {{ include "rollcall.job" . | quote }}}
      {{- if and .Values.tls.only (not $statusPort) }}
      scheme: https
      tlsConfig:
        {{- with .Values.serviceMonitor.tlsConfig }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        serverName: {{ include "rollcall.name" . }}.{{ .Release.Namespace }}.svc
        ca: {secret: {name: {{ include "rollcall.tlsSecret" . }}, key: ca.crt}}
        {{- end }}
      {{- end }}
{{- end }}
