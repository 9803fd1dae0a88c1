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
  cluster-secret: {{ get $old "cluster-secret" | default (randAlphaNum 64 | b64enc) | quote }}
{{- end }}
