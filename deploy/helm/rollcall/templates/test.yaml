{{- /*
`helm test` checks that the Service answers as ready. The pod has no client certificate, so it is left out if clients need one.

Only an API server lists kinds among its versions. `helm template` therefore omits the pod, which `kubectl apply` would run at once.
*/ -}}
{{- if and (.Capabilities.APIVersions.Has "apps/v1/StatefulSet") (not (include "rollcall.clientCertificates" .)) -}}
{{- $name := include "rollcall.name" . -}}
{{- $metadata := include "rollcall.jobPodMetadata" . | fromYaml -}}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $name }}-test
  labels: {{- toYaml $metadata.labels | nindent 4 }}
  annotations: {{- merge $hook $metadata.annotations | toYaml | nindent 4 }}
spec:
  {{- include "rollcall.jobPodSpec" . | nindent 2 }}
  containers:
    - name: test
      {{- include "rollcall.image" . | nindent 6 }}
      args:
        - ready
        - --server={{ ternary "https" "http" (eq .Values.tls.only true) }}://{{ $name }}.{{ .Release.Namespace }}.svc:{{ int .Values.service.port }}
        {{- if .Values.tls.only }}
        # The pod trusts the server's own certificate, because the Secret need not have that of the authority.
        - --ca-file=/etc/rollcall/tls/tls.crt
        {{- end }}
      resources:
        requests: {cpu: 50m, memory: 128Mi}
        limits: {{ (.Values.resources).limits | default dict | toJson }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
  {{- if .Values.tls.only }}
      volumeMounts:
        - {name: tls, mountPath: /etc/rollcall/tls}
  volumes:
    - name: tls
      secret: {secretName: {{ include "rollcall.tlsSecret" . }}, items: [{key: tls.crt, path: tls.crt}]}
  {{- end }}
{{- end }}
