{{/*
What a Job gets as its voters if it must not recover. The command then fails, changes nothing, and quotes this text in its log.
A comma would split it.
*/}}
{{- define "rollcall.noVoters" -}}
nobody (a rollback repeats no recovery; start the servers with helm upgrade --reset-then-reuse-values --set recover=null)
{{- end }}

{{/* How to take back a pod of an earlier attempt. Helm merges maps, and --reuse-values cannot remove a key. */}}
{{- define "rollcall.omitSurvivor" -}}
use `--reset-then-reuse-values` instead of `--reuse-values`, and add `--set recover.POD=null`
{{- end }}

{{/*
Fails if the value recover would leave out pods that have data. Most pods could then elect a leader of their own, and
fewer could have the only copies of a change. The arguments are the root, the running StatefulSet, and the ConfigMap
of the voters. The last two may be empty.
*/}}
{{- define "rollcall.checkRecovery" -}}
{{- $root := index . 0 -}}
{{- $running := index . 1 -}}
{{- $name := include "rollcall.name" $root -}}
{{- $survivors := $root.Values.recover -}}
{{- $pods := keys $survivors | sortAlpha -}}
{{- $size := int (dig "spec" "replicas" 0 $running) -}}
{{- if gt $size 0 -}}
  {{- if gt (mul 2 (dig "status" "readyReplicas" 0 $running)) $size -}}
    {{- fail "recover: most pods are ready, and a recovery would split a cluster that works. If volumes are lost, first delete their claims and pods. If `rollcall members` shows no leader even then, delete the other pods too, but keep their claims" -}}
  {{- end -}}
  {{- $omitted := list -}}
  {{- range until $size -}}
    {{- $pod := printf "%s-%d" $name . -}}
    {{- if and (not (hasKey $survivors $pod)) (include "rollcall.isReady" (list $root $pod)) }}{{ $omitted = append $omitted $pod }}{{ end -}}
  {{- end -}}
  {{- if $omitted -}}
    {{- fail (printf "recover: it names %s, but leaves out pods that are ready and so have data: %s. Name each pod that has data, and no other. If a pod's volume is lost, first delete its claim and the pod" (join ", " $pods) (join ", " $omitted)) -}}
  {{- end -}}
{{- else if and $running (eq (dig "data" "VOTERS" "" (index . 2)) (include "rollcall.noVoters" $root)) -}}
  {{- fail "recover: the servers were stopped after the last recovery had ended, such as by a rollback, and another recovery could split their cluster. Start them first: upgrade with `--reset-then-reuse-values --set recover=null`" -}}
{{- end -}}
{{- range $pod := $pods -}}
  {{- if not (regexMatch (printf "^%s-[0-8]$" $name) $pod) }}{{ fail (printf "recover.%s: name a pod of this release, such as %s-0" $pod $name) }}{{ end -}}
  {{- if and $running (not (lookup "v1" "PersistentVolumeClaim" $root.Release.Namespace (printf "data-%s" $pod))) -}}
    {{- fail (printf "recover.%s: the claim data-%s does not exist; name only pods that have data. To leave out a pod of an earlier attempt, %s" $pod $pod (include "rollcall.omitSurvivor" $root)) -}}
  {{- end -}}
{{- end -}}
{{- if lt (len (values $survivors | uniq)) (len $pods) -}}
  {{- fail (printf "recover: two of %s have the same ID, but each pod has its own. To leave out a pod of an earlier attempt, %s" (join ", " $pods) (include "rollcall.omitSurvivor" $root)) -}}
{{- end -}}
{{- end }}

{{/* A hook that replaces the ConfigMap of the voters. The arguments are the root, the events and the voters. */}}
{{- define "rollcall.votersHook" -}}
{{- $root := first . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "rollcall.name" $root }}-recover
  labels:
    {{- include "rollcall.labels" $root | nindent 4 }}
  annotations:
    helm.sh/hook: {{ index . 1 }}
    helm.sh/hook-weight: '1' # after the check of the settings
data:
  VOTERS: {{ last . | quote }}
{{- end }}
