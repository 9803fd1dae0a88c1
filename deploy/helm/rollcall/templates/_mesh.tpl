{{/*
What a service mesh must know. The server identifies a gRPC client by its connection, so a proxy must
forward whole connections instead of balancing single requests. Without a mesh, none of this has an effect.
*/}}

{{/* Further fields of a Service's port for HTTP. With TLS, that port does not carry only plain HTTP. */}}
{{- define "rollcall.httpProtocol" -}}
{{- if .Values.tls.enabled }}, appProtocol: tcp{{ end -}}
{{- end }}

{{/*
The annotations of a server's pod. Members bypass the sidecar, because they recognise a stopped member
by a refused connection, and still talk while the sidecar ends. They encrypt their traffic themselves.
*/}}
{{- define "rollcall.podAnnotations" -}}
{{- $mesh := dict "config.linkerd.io/opaque-ports" "9848" -}}
{{- if gt (int .Values.replicas) 1 -}}
  {{- range list "traffic.sidecar.istio.io/excludeInboundPorts" "traffic.sidecar.istio.io/excludeOutboundPorts" "config.linkerd.io/skip-inbound-ports" "config.linkerd.io/skip-outbound-ports" -}}
    {{- $_ := set $mesh . "7848" -}}
  {{- end -}}
{{- end -}}
{{- /* Unlike merge, this lets an empty value replace ours. */ -}}
{{- range $key, $value := .Values.podAnnotations }}{{ $_ := set $mesh $key $value }}{{ end -}}
{{- toYaml $mesh -}}
{{- end }}

{{/* The metadata of a Job's pod. The Services must not select it, and a sidecar would keep it from ending. */}}
{{- define "rollcall.jobPodMetadata" -}}
{{- $labels := merge (dict "sidecar.istio.io/inject" "false") (include "rollcall.labels" . | fromYaml) (.Values.podLabels | default dict) -}}
{{- if (.Values.networkPolicy).enabled }}{{ $_ := set $labels "rollcall-job" (include "rollcall.name" .) }}{{ end -}}
labels: {{- omit $labels "app.kubernetes.io/name" | toYaml | nindent 2 }}
annotations: {{- merge (dict "linkerd.io/inject" "disabled") (.Values.podAnnotations | default dict) | toYaml | nindent 2 }}
{{- end }}
