apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
data:
  rollcall.yaml: |
    {{- include "rollcall.settings" . | nindent 4 }}
    {{- if not .Values.tls.enabled }}
    # With the Secret {{ include "rollcall.tlsSecret" . }}, clients can use TLS on the same ports:
    #tls: {cert: /etc/rollcall/tls/tls.crt, key: /etc/rollcall/tls/tls.key}
    {{- end }}
