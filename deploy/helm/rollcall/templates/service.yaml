{{- $service := .Values.service -}}
{{- if and $service.nodePort (eq $service.type "ClusterIP") }}{{ fail "service.nodePort: it needs the service.type NodePort or LoadBalancer" }}{{ end -}}
{{- if and (eq $service.type "NodePort") (not $service.nodePort) -}}
  {{- /* A Service that has this type already may serve only HTTP clients, so its upgrades are not refused. */ -}}
  {{- $running := lookup "v1" "Service" .Release.Namespace (include "rollcall.name" .) -}}
  {{- if or .Release.IsInstall (ne (dig "spec" "type" "NodePort" $running) "NodePort") -}}
    {{- fail "service.nodePort: choose one, such as 30848; SDKs expect gRPC at that port plus 1000, and Kubernetes would choose two unrelated ports" -}}
  {{- end -}}
{{- end -}}
{{- if and .Release.IsInstall (gt (int $service.nodePort) 31767) (le (int $service.nodePort) 32767) -}}
  {{- fail (printf "service.nodePort: gRPC needs %d as well, but node ports usually end at 32767; choose one from 30000 to 31767" (add $service.nodePort 1000)) -}}
{{- end -}}
{{- if and $service.externalTrafficPolicy (eq $service.type "ClusterIP") }}{{ fail "service.externalTrafficPolicy: it needs the service.type NodePort or LoadBalancer" }}{{ end -}}
{{- if and $service.loadBalancerSourceRanges (ne $service.type "LoadBalancer") }}{{ fail "service.loadBalancerSourceRanges: it needs the service.type LoadBalancer" }}{{ end -}}
# What clients connect to. SDKs of 2.x and 3.x add 1000 to the port for gRPC.
apiVersion: v1
kind: Service
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
  annotations:
    {{- merge (dict) ($service.annotations | default dict) (dict "config.linkerd.io/opaque-ports" (add $service.port 1000 | toString)) | toYaml | nindent 4 }}
spec:
  type: {{ $service.type }}
  {{- with $service.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- if gt (int .Values.replicas) 1 }}
  selector: { {{- include "rollcall.selector" . -}} }
  {{- else }}
  # Further pods of a scaled StatefulSet would be independent, empty servers.
  selector: { {{- include "rollcall.selector" . }}, statefulset.kubernetes.io/pod-name: {{ printf "%s-0" (include "rollcall.name" .) | quote -}} }
  {{- end }}
  ports:
    - {name: http, port: {{ int $service.port }}, targetPort: http{{ include "rollcall.httpProtocol" . }}{{ with $service.nodePort }}, nodePort: {{ int . }}{{ end }}}
    # With tcp, a service mesh forwards whole connections. SDKs fail if it balances their requests.
    - {name: grpc, port: {{ add $service.port 1000 }}, targetPort: grpc, appProtocol: tcp{{ with $service.nodePort }}, nodePort: {{ add . 1000 }}{{ end }}}
