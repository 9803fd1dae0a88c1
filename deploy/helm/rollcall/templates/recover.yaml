{{- $name := include "rollcall.name" . -}}
{{- $survivors := .Values.recover | default dict -}}
{{- $voters := values $survivors | sortAlpha | join "," -}}
{{- range $pod, $_ := $survivors }}
{{- if not (regexMatch (printf "^%s-[0-8]$" $name) $pod) }}{{ fail (printf "recover.%s: name a pod of this release, such as %s-0" $pod $name) }}{{ end }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "rollcall.recoveryJob" (list $ $pod) }}
  labels:
    {{- include "rollcall.labels" $ | nindent 4 }}
    app.kubernetes.io/component: recover
spec:
  # The first attempts fail while the server still has the data directory.
  backoffLimit: 4
  template:
    metadata: {{- include "rollcall.jobPodMetadata" $ | nindent 6 }}
    spec:
      {{- include "rollcall.jobPodSpec" $ | nindent 6 }}
      containers:
        - name: recover
          {{- include "rollcall.image" $ | nindent 10 }}
          args: [members, recover, --data-dir=/var/lib/rollcall/data, {{ printf "--voters=%s" $voters | quote }}]
          {{- with $.Values.resources }}
          resources: {{- toYaml . | nindent 12 }}
          {{- end }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/rollcall}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-{{ $pod }}}
{{- end }}
