{{/* A Job that Helm runs as a hook. It stays until the next run, so that its log can be read. Arguments: root, component, hooks. */}}
{{- define "vivarium.hook" -}}
{{- $component := slice . 0 2 }}
{{- $values := (first .).Values.jobs -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "vivarium.metadata" $component | nindent 2 }}
  annotations:
    helm.sh/hook: {{ last . }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  activeDeadlineSeconds: {{ int $values.activeDeadlineSeconds }}
  ttlSecondsAfterFinished: 86400
  template: {{- include "vivarium.pod" (append $component $values) | nindent 4 }}
{{- end }}

{{- define "vivarium.resize.pod" -}}
{{- $broker := list . "broker" }}
spec: { restartPolicy: Never }
container:
  args: [task, prepare-resize]
env:
  {{- include "vivarium.clientEnv" . | nindent 2 }}
  - { name: BROKER_COUNT, value: {{ quote .Values.broker.replicas }} }
  - { name: BROKER_HOST, value: "{{ include "vivarium.name" $broker }}-{id}.{{ include "vivarium.domain" $broker }}" }
  {{- with include "vivarium.currentBrokers" . | int }}
  - { name: PREVIOUS_BROKER_COUNT, value: {{ quote . }} }
  {{- end }}
{{- end }}

{{/* "true" if this upgrade adds brokers that are to get replicas. */}}
{{- define "vivarium.needsRebalance" -}}
{{- $current := include "vivarium.currentBrokers" . | int }}
{{- if and .Values.broker.rebalanceOnScaleUp $current (lt $current (int .Values.broker.replicas)) }}true{{ end }}
{{- end }}

{{- define "vivarium.provision.pod" -}}
spec: { restartPolicy: Never }
container:
  args: [task, provision]
env:
  {{- include "vivarium.clientEnv" . | nindent 2 }}
  - { name: BROKER_COUNT, value: {{ quote .Values.broker.replicas }} }
  {{- $users := list }}
  {{- range $index, $user := .Values.sasl.users }}
  {{- $users = append $users (dict "name" $user.name "passwordVariable" (printf "PASSWORD_%d" $index)) }}
  - name: PASSWORD_{{ $index }}
    valueFrom: { secretKeyRef: { name: {{ quote $user.secretName }}, key: {{ $user.secretKey | default "password" | quote }} } }
  {{- end }}
  {{- $declaration := dict "topics" (.Values.topics | default list) "users" $users "rebalance" (eq (include "vivarium.needsRebalance" .) "true") }}
  - { name: PROVISION, value: {{ include "vivarium.literal" $declaration | quote }} }
{{- end }}

{{- if include "vivarium.hasServers" . }}
{{- if .Values.broker.drainOnScaleDown }}
---
{{ include "vivarium.hook" (list . "resize" "pre-upgrade,pre-rollback") }}
{{- end }}
{{- if or .Values.topics .Values.sasl.users (include "vivarium.needsRebalance" .) }}
---
{{ include "vivarium.hook" (list . "provision" "post-install,post-upgrade") }}
{{- end }}
{{- end }}
