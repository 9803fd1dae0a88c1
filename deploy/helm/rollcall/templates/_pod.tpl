{{/* The pod template of the StatefulSet. */}}
{{- define "rollcall.pod" -}}
{{- $name := include "rollcall.name" . -}}
{{- $cluster := gt (int .Values.replicas) 1 -}}
{{- $statusPort := include "rollcall.clientCertificates" . -}}
{{- $probePort := ternary "http, scheme: HTTPS" "http" (eq .Values.tls.only true) -}}
{{- if $statusPort }}{{ $probePort = "status" }}{{ end -}}
{{- $service := ternary (printf "%s-members" $name) $name $cluster -}}
metadata:
  labels:
    {{- merge (include "rollcall.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 4 }}
  annotations: {{- include "rollcall.podAnnotations" . | nindent 4 }}
spec:
  # Without it, Kubernetes sets variables that look like settings of Rollcall.
  enableServiceLinks: false
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 30
  {{- with .Values.podSecurityContext }}
  securityContext: {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- range $key, $value := pick .Values "imagePullSecrets" "priorityClassName" "serviceAccountName" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" }}
  {{- if $value }}
  {{- dict $key $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- if and $cluster (not .Values.topologySpreadConstraints) }}
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: kubernetes.io/hostname
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: { {{- include "rollcall.selector" . -}} }}
  {{- end }}
  containers:
    - name: rollcall
      {{- include "rollcall.image" . | nindent 6 }}
      args:
        - serve
        - --config=/etc/rollcall/config/rollcall.yaml
        # A folder of its own, because the root of a new volume may hold lost+found.
        - --data-dir=/var/lib/rollcall/data
        {{- if $cluster }}
        # Where clients reach this member, whatever their namespace is.
        - --advertise=$(POD_NAME).{{ $service }}.$(POD_NAMESPACE).svc:8848
        - --cluster-listen=:7848
        - --cluster-advertise=$(POD_NAME).{{ $service }}:7848
        - --cluster-secret-file=/etc/rollcall/secrets/{{ include "rollcall.clusterSecretKey" . }}
        {{- with (.Values.clusterSecret).secondKey }}
        {{- if eq . (include "rollcall.clusterSecretKey" $) }}{{ fail "clusterSecret.secondKey: it must differ from clusterSecret.key" }}{{ end }}
        - --cluster-second-secret-file=/etc/rollcall/secrets/{{ . }}
        {{- end }}
      # join and bootstrap-expect are not in this template, so that a change of replicas restarts no pod.
      envFrom:
        - configMapRef: {name: {{ $service }}}
        {{- end }}
      {{- if or $cluster .Values.extraEnv }}
      env:
        {{- if $cluster }}
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: POD_NAMESPACE
          valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
        {{- end }}
        {{- with .Values.extraEnv }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      ports:
        - {name: http, containerPort: 8848}
        - {name: grpc, containerPort: 9848}
        {{- if $statusPort }}
        - {name: status, containerPort: 8847}
        {{- end }}
        {{- if $cluster }}
        - {name: members, containerPort: 7848}
        {{- end }}
      {{- if and $cluster (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
      # The server answers until all nodes have stopped sending it new connections. This needs Kubernetes 1.30.
      lifecycle: {preStop: {sleep: {seconds: 5}}}
      {{- end }}
      # Reading a large data directory may take a while.
      startupProbe:
        {{- if $cluster }}
        # With strict, a member that finds no leader has not started, so a faulty rollout stops at it.
        httpGet: {path: '/readyz?strict', port: {{ $probePort }}}
        {{- else }}
        httpGet: {path: /livez, port: {{ $probePort }}}
        {{- end }}
        periodSeconds: 2
        failureThreshold: 300
      livenessProbe:
        httpGet: {path: /livez, port: {{ $probePort }}}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: {{ $probePort }}}
        periodSeconds: 5
        timeoutSeconds: 5
      {{- with .Values.resources }}
      resources: {{- toYaml . | nindent 8 }}
      {{- end }}
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: data, mountPath: /var/lib/rollcall}
        - {name: config, mountPath: /etc/rollcall/config}
        - {name: secrets, mountPath: /etc/rollcall/secrets}
        - {name: tls, mountPath: /etc/rollcall/tls}
        - {name: tmp, mountPath: /tmp}
        {{- if (.Values.site).secretName }}
        - {name: site, mountPath: /etc/rollcall/site}
        {{- end }}
        {{- if (.Values.autoRestore).keySecretName }}
        - {name: restore, mountPath: /etc/rollcall/restore}
        {{- end }}
        {{- range $i, $secret := .Values.mountSecrets }}
        - {name: mount-{{ $i }}, mountPath: /etc/rollcall/mounts/{{ $secret }}}
        {{- end }}
        {{- range $i, $_ := (.Values.notify | default dict).targets }}
        - {name: notify-{{ $i }}, mountPath: /etc/rollcall/notify/{{ $i }}}
        {{- end }}
        {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
  volumes:
    - name: config
      configMap: {name: {{ include "rollcall.configMap" . | quote }}}
    - name: secrets
      secret: {secretName: {{ .Values.existingSecret | default $name | quote }}, defaultMode: 0440}
    - name: tls
      secret: {secretName: {{ include "rollcall.tlsSecret" . }}, defaultMode: 0440, optional: {{ not .Values.tls.enabled }}}
    # A server that cannot write to its volume runs from a copy here, so a size limit would get it evicted.
    - name: tmp
      emptyDir: {}
    {{- with (.Values.site).secretName }}
    - name: site
      secret: {secretName: {{ quote . }}, defaultMode: 0440}
    {{- end }}
    {{- with (.Values.autoRestore).keySecretName }}
    - name: restore
      secret: {secretName: {{ quote . }}, defaultMode: 0440}
    {{- end }}
    {{- range $i, $secret := .Values.mountSecrets }}
    - name: mount-{{ $i }}
      secret: {secretName: {{ quote $secret }}, defaultMode: 0440}
    {{- end }}
    {{- range $i, $target := (.Values.notify | default dict).targets }}
    - name: notify-{{ $i }}
      secret: {secretName: {{ quote $target.secretName }}, defaultMode: 0440}
    {{- end }}
    {{- with .Values.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}

{{/* What the pods of the recovery and of `helm test` have in common. */}}
{{- define "rollcall.jobPodSpec" -}}
restartPolicy: Never
enableServiceLinks: false
automountServiceAccountToken: false
{{- with .Values.podSecurityContext }}
securityContext: {{- toYaml . | nindent 2 }}
{{- end }}
{{- range $key, $value := pick .Values "imagePullSecrets" "serviceAccountName" "nodeSelector" "tolerations" }}
{{- if $value }}
{{ dict $key $value | toYaml }}
{{- end }}
{{- end }}
{{- end }}
