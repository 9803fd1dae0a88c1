{{- if gt (int .Values.replicas) 1 -}}
# The names of the members. They find each other before they are ready, so not-ready ones have
# to be in the DNS.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "rollcall.name" . }}-members
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
  annotations:
    config.linkerd.io/opaque-ports: "9848"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { {{- include "rollcall.selector" . -}} }
  ports:
    - {name: members, port: 7848, appProtocol: tcp}
    # A member that stops sends its clients to these names, and a service mesh knows only declared ports.
    - {name: http-clients, port: 8848{{ include "rollcall.httpProtocol" . }}}
    - {name: grpc-clients, port: 9848, appProtocol: tcp}
---
# List every pod here, and give their number. Otherwise empty pods can form a second cluster beside those with data.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rollcall.name" . }}-members
  labels:
    {{- include "rollcall.labels" . | nindent 4 }}
  annotations:
    # Argo CD and Helm would delete it when they go back to a chart without it, but containers cannot restart without it.
    argocd.argoproj.io/sync-options: PruneLast=true
    helm.sh/resource-policy: keep
data:
  {{- include "rollcall.joinVariables" . | nindent 2 }}
---
# Most members have to run, so one may be evicted at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "rollcall.metadata" (list . nil) | nindent 2 }}
spec:
  {{- /* Members that were scaled away use up the tolerance until they are removed. */}}
  maxUnavailable: {{ gt (int (include "rollcall.members" .)) (int .Values.replicas) | ternary 0 1 }}
  selector: {matchLabels: { {{- include "rollcall.selector" . -}} }}
{{- end }}
