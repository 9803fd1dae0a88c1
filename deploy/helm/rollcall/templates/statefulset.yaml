{{- $name := include "rollcall.name" . -}}
{{- $cluster := gt (int .Values.replicas) 1 -}}
{{- $statusPort := include "rollcall.clientCertificates" . -}}
{{- $probePort := ternary "http, scheme: HTTPS" "http" (eq .Values.tls.only true) -}}
{{- if $statusPort }}{{ $probePort = "status" }}{{ end -}}
{{- $service := ternary (printf "%s-members" $name) $name $cluster -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
  {{- if and $cluster (ne .spec.serviceName $service) -}}
    {{- fail (printf "replicas: to turn one server into a cluster, first run `kubectl -n %s delete statefulset %s`; the volume stays" $.Release.Namespace $name) -}}
  {{- else if ne .spec.serviceName $service -}}
    {{- fail "replicas: a cluster cannot become one server; restore a backup into a new release" -}}
  {{- else if le (mul 2 $.Values.replicas) (int .spec.replicas) -}}
    {{- fail (printf "replicas: more than half of the %d members must remain; scale down in steps" (int .spec.replicas)) -}}
  {{- end -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
spec:
  serviceName: {{ quote $service }}
  replicas: {{ int .Values.replicas }}
  # New members wait for each other, so all have to start at once. And only so is a pod that does
  # not become ready replaced when the manifest is corrected.
  podManagementPolicy: Parallel
  selector: {matchLabels: { {{- include "rollcall.selector" . -}} }}
  template:
    metadata:
      labels:
        {{- merge (include "rollcall.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        {{- merge (dict "checksum/settings" (include "rollcall.settings" . | sha256sum)) (.Values.podAnnotations | default dict) | toYaml | nindent 8 }}
    spec:
      # Without it, Kubernetes sets variables that look like settings of Rollcall.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      {{- with .Values.podSecurityContext }}
      securityContext: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- range $key, $value := pick .Values "imagePullSecrets" "priorityClassName" "serviceAccountName" "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" }}
      {{- if $value }}
      {{- dict $key $value | toYaml | nindent 6 }}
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
          {{- with .Values.image }}
          image: {{ printf "%s%s" .repository (empty .digest | ternary (printf ":%s" (.tag | default $.Chart.AppVersion)) (print "@" .digest)) | quote }}
          imagePullPolicy: {{ .pullPolicy | default "IfNotPresent" }}
          {{- end }}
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
            - --cluster-secret-file=/etc/rollcall/secrets/cluster-secret
            # The first three form the cluster, and further ones join it.
            {{- range until 3 }}
            - --join={{ $name }}-{{ . }}.{{ $service }}:7848
            {{- end }}
            - --bootstrap-expect=3
            {{- end }}
          {{- if or $cluster .Values.extraEnv }}
          env:
            {{- if $cluster }}
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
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
          resources: {{- toYaml . | nindent 12 }}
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
            {{- range $i, $secret := .Values.mountSecrets }}
            - {name: mount-{{ $i }}, mountPath: /etc/rollcall/mounts/{{ $secret }}}
            {{- end }}
            {{- range $i, $_ := (.Values.notify | default dict).targets }}
            - {name: notify-{{ $i }}, mountPath: /etc/rollcall/notify/{{ $i }}}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - name: config
          configMap: {name: {{ quote $name }}}
        - name: secrets
          secret: {secretName: {{ .Values.existingSecret | default $name | quote }}, defaultMode: 0440}
        - name: tls
          secret: {secretName: {{ include "rollcall.tlsSecret" . }}, defaultMode: 0440, optional: {{ not .Values.tls.enabled }}}
        - name: tmp
          emptyDir: {sizeLimit: 256Mi}
        {{- with (.Values.site).secretName }}
        - name: site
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
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
