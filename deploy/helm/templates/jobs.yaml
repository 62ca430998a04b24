{{/*
A Job that Helm runs as a hook. It stays until the next run, so that its log can be read.
Arguments: root, component, name, hooks, weight. Helm runs the Job with the lowest weight first.
*/}}
{{- define "vivarium.hook" -}}
{{- $values := (first .).Values.jobs -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "vivarium.metadata" (slice . 0 3) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ index . 3 }}
    helm.sh/hook-weight: {{ last . | quote }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  activeDeadlineSeconds: {{ int $values.activeDeadlineSeconds }}
  ttlSecondsAfterFinished: 86400
  template: {{- include "vivarium.pod" (append (slice . 0 2) $values) | nindent 4 }}
{{- end }}

{{/* The variables of the Jobs that run before and after a change of the number of brokers. */}}
{{- define "vivarium.resizeEnv" -}}
{{- $broker := list . "broker" -}}
{{ include "vivarium.clientEnv" . }}
- { name: BROKER_COUNT, value: {{ quote .Values.broker.replicas }} }
- { name: BROKER_HOST, value: "{{ include "vivarium.name" $broker }}-{id}.{{ include "vivarium.domain" $broker }}" }
{{- with .previousBrokerCount }}
- { name: PREVIOUS_BROKER_COUNT, value: {{ quote . }} }
{{- end }}
{{- end }}

{{- define "vivarium.resize.pod" -}}
spec: { restartPolicy: Never }
container:
  args: [task, prepare-resize]
env: {{- include "vivarium.resizeEnv" . | nindent 2 }}
{{- end }}

{{- define "vivarium.rebalance.pod" -}}
spec: { restartPolicy: Never }
container:
  args: [task, finish-resize]
env: {{- include "vivarium.resizeEnv" . | nindent 2 }}
{{- end }}

{{- define "vivarium.provision.pod" -}}
spec: { restartPolicy: Never }
container:
  args: [task, provision]
env:
  {{- include "vivarium.clientEnv" . | nindent 2 }}
  - { name: BROKER_COUNT, value: {{ quote .Values.broker.replicas }} }
  - { name: PROVISION_FILE, value: /etc/vivarium/provision.json }
  {{- range $index, $user := .Values.sasl.users }}
  - name: PASSWORD_{{ $index }}
    valueFrom: { secretKeyRef: { name: {{ quote $user.secretName }}, key: {{ $user.secretKey | default "password" | quote }} } }
  {{- end }}
volumeMounts: [{ name: declaration, mountPath: /etc/vivarium }]
volumes: [{ name: declaration, configMap: { name: {{ include "vivarium.name" (list . "provision") }} } }]
{{- end }}

{{- if include "vivarium.hasServers" . }}
{{- /*
A rollback runs the Jobs that Helm rendered for the earlier revision. The number of brokers from that time would mislead
these Jobs, so only the Jobs of an upgrade get it.
*/}}
{{- $currentCount := include "vivarium.currentBrokers" . | int }}
{{- $upgrade := set (pick . "Values" "Release" "Chart") "previousBrokerCount" $currentCount }}
{{- if .Values.broker.drainOnScaleDown }}
---
{{ include "vivarium.hook" (list $upgrade "resize" "resize" "pre-upgrade" 0) }}
{{- end }}
{{- /* check-cluster.yaml cannot refuse a rollback, so a rollback always drains. */}}
---
{{ include "vivarium.hook" (list . "resize" "rollback-resize" "pre-rollback" 0) }}
{{- if .Values.broker.rebalanceOnScaleUp }}
{{- $record := lookup "v1" "ConfigMap" .Release.Namespace (include "vivarium.name" (list . "completed-size")) }}
{{- $_ := set $upgrade "previousBrokerCount" ($record | dig "data" "brokers" $currentCount | min $currentCount) }}
---
{{ include "vivarium.hook" (list $upgrade "rebalance" "rebalance" "post-upgrade" 0) }}
---
{{ include "vivarium.hook" (list . "rebalance" "rollback-rebalance" "post-rollback" 0) }}
{{- end }}
---
# Helm writes this number after the rebalance Job. If an upgrade adds brokers and times out before that Job, the
# number stays behind the StatefulSet, and the next upgrade starts the rebalance.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "vivarium.metadata" (list . "rebalance" "completed-size") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation
data:
  brokers: {{ quote .Values.broker.replicas }}
{{- if or .Values.topics .Values.sasl.users }}
{{- $users := list }}
{{- range $index, $user := .Values.sasl.users }}
  {{- $users = append $users (dict "name" $user.name "passwordVariable" (printf "PASSWORD_%d" $index)) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "vivarium.metadata" (list . "provision") | nindent 2 }}
data:
  provision.json: {{ dict "topics" (.Values.topics | default list) "users" $users | toJson | quote }}
{{- /* This Job runs last, because new topics would give replicas to the empty brokers that the rebalance Job looks for. */}}
---
{{ include "vivarium.hook" (list . "provision" "provision" "post-install,post-upgrade" 2) }}
{{- end }}
{{- end }}
