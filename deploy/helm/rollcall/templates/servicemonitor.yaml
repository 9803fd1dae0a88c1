{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  {{- include "rollcall.metadata" (list . .Values.serviceMonitor.labels) | nindent 2 }}
spec:
  selector: {matchLabels: { {{- include "rollcall.selector" . -}} }}
  endpoints:
    - port: http
      path: /metrics
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ . }}
      {{- end }}
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ include "rollcall.job" . | quote }}}
      {{- if .Values.tls.only }}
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
