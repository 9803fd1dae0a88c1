{{- $service := .Values.service -}}
{{- if and $service.nodePort (eq $service.type "ClusterIP") }}{{ fail "service.nodePort: it needs the service.type NodePort or LoadBalancer" }}{{ end -}}
# What clients connect to. SDKs of 2.x and 3.x add 1000 to the port for gRPC.
apiVersion: v1
kind: Service
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $service.type }}
  selector: { {{- include "rollcall.selector" . -}} }
  ports:
    - {name: http, port: {{ int $service.port }}, targetPort: http{{ with $service.nodePort }}, nodePort: {{ int . }}{{ end }}}
    - {name: grpc, port: {{ add $service.port 1000 }}, targetPort: grpc{{ with $service.nodePort }}, nodePort: {{ add . 1000 }}{{ end }}}
