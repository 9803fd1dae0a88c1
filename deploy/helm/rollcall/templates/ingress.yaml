{{- if .Values.ingress.enabled }}
{{- $ingress := .Values.ingress }}
{{- $host := required "ingress.host: name the host at which browsers reach Rollcall" $ingress.host }}
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
  {{- /* ingress-nginx allows only 1 MB by default. Rollcall has its own limits for each route. */}}
  {{- $defaults := dict "nginx.ingress.kubernetes.io/proxy-body-size" "0" "nginx.ingress.kubernetes.io/proxy-request-buffering" "off" }}
  {{- if include "rollcall.tlsOnly" . }}{{ $_ := set $defaults "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS" }}{{ end }}
  {{- with merge (deepCopy ($ingress.annotations | default dict)) $defaults }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $ingress.className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- with $ingress.tlsSecretName }}
  tls:
    - {hosts: [{{ quote $host }}], secretName: {{ quote . }}}
  {{- end }}
  rules:
    - host: {{ quote $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend:
              service: {name: {{ include "rollcall.name" . | quote }}, port: {name: http}}
{{- end }}
