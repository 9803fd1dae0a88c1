{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace (include "rollcall.name" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
  annotations:
    # The volumes outlive the release, and their data needs these values.
    helm.sh/resource-policy: keep
data:
  admin-password: {{ get $old "admin-password" | default (randAlphaNum 32 | b64enc) | quote }}
  {{- /* Earlier cluster secrets stay, because pods of the previous revision need them until the rollout ends. */}}
  {{- range concat (keys $old) (list (include "rollcall.clusterSecretKey" .) (.Values.clusterSecret).secondKey) | compact | uniq | sortAlpha }}
  {{- if hasPrefix "cluster-secret" . }}
  {{ . }}: {{ get $old . | default (randAlphaNum 64 | b64enc) | quote }}
  {{- end }}
  {{- end }}
{{- end }}
