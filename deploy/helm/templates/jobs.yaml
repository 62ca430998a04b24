{{/* The Jobs that accompany each change. packages/container/src/tasks/hooks.ts explains how they work together. */}}

{{- define "vivarium.revision" -}}
{{ list .Values .Chart.Version | toJson | sha256sum | trunc 16 }}
{{- end }}

{{/*
The metadata of a Job or a pod that runs once. Arguments: root, component, pod template.
`kubectl apply` can neither change nor repeat it, so its name changes with its content. `helm template` always renders an
installation, and `helm upgrade` needs no new name because it replaces the resource.
*/}}
{{- define "vivarium.oneTimeMetadata" -}}
{{- $name := index . 1 }}
{{- if (first .).Release.IsInstall }}{{ $name = printf "%s-%s" $name (last . | sha256sum | trunc 8) }}{{ end }}
{{- include "vivarium.metadata" (list (first .) (index . 1) $name) }}
{{- end }}

{{/*
A Job that Helm runs as a hook. It stays until the next run, so that its log can be read.
Arguments: root, component, hooks, weight. Helm runs the Job with the lowest weight first.
*/}}
{{- define "vivarium.hook" -}}
{{- $root := first . }}
{{- $pod := include "vivarium.pod" (list $root (index . 1) $root.Values.jobs) -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "vivarium.oneTimeMetadata" (list $root (index . 1) $pod) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ index . 2 }}
    helm.sh/hook-weight: {{ last . | quote }}
    helm.sh/hook-delete-policy: before-hook-creation
    helm.sh/hook-output-log-policy: hook-failed
    vivarium/revision: {{ include "vivarium.revision" $root | quote }}
spec:
  backoffLimit: 1
  activeDeadlineSeconds: {{ int $root.Values.jobs.activeDeadlineSeconds }}
  ttlSecondsAfterFinished: 86400
  template: {{- $pod | nindent 4 }}
{{- end }}

{{/* The release as the Jobs get it. */}}
{{- define "vivarium.desiredRelease" -}}
name: {{ quote .Release.Name }}
chart: {{ quote .Chart.Name }}
prefix: {{ include "vivarium.prefix" . | quote }}
revision: {{ include "vivarium.revision" . | quote }}
ensembleSize: {{ include "vivarium.ensembleSize" . }}
brokers: {{ include "vivarium.hasBrokers" . | empty | ternary 0 .Values.broker.replicas }}
protocol: {{ include "vivarium.protocol" . }}
adminSecret: "{{ if .Values.sasl.enabled }}{{ include "vivarium.adminSecret" . }}{{ end }}"
storage:
  {{- range $component, $values := pick .Values "zookeeper" "broker" "monitor" "store" }}
  {{ $component }}: {{ toJson $values.storage | quote }}
  {{- end }}
generatedSecrets: [
  {{- range $name, $key := include "vivarium.generatedSecrets" . | fromYaml -}}
  { name: {{ include "vivarium.name" (list $ $name) }}, key: {{ $key }} },
  {{- end }}]
plainNames: {{ toJson .Values.plainNames }}
drainOnScaleDown: {{ .Values.broker.drainOnScaleDown }}
rebalanceOnScaleUp: {{ .Values.broker.rebalanceOnScaleUp }}
warnings: {{ include "vivarium.registry.warning" . | list | compact | toJson }}
{{- end }}

{{/* The part that the pods of all Jobs share. It ends with `env`, so that a Job can add variables. Arguments: root, task. */}}
{{- define "vivarium.taskPod" -}}
{{- $root := first . }}
{{- $broker := list $root "broker" -}}
spec:
  restartPolicy: Never
  serviceAccountName: {{ include "vivarium.jobs.serviceAccount" $root | quote }}
  automountServiceAccountToken: true
container:
  args: [task, {{ last . }}]
env:
  - { name: JOB, valueFrom: { fieldRef: { fieldPath: "metadata.labels['job-name']" } } }
  - { name: VIVARIUM_RELEASE, value: {{ include "vivarium.desiredRelease" $root | fromYaml | toJson | quote }} }
  {{- if include "vivarium.hasServers" $root }}
  {{- include "vivarium.clientEnv" $root | nindent 2 }}
  {{- end }}
  {{- if include "vivarium.hasBrokers" $root }}
  - { name: BROKER_COUNT, value: {{ quote $root.Values.broker.replicas }} }
  - { name: BROKER_HOST, value: "{{ include "vivarium.name" $broker }}-{id}.{{ include "vivarium.domain" $broker }}" }
  {{- end }}
{{- end }}

{{- define "vivarium.resize.pod" -}}
{{ include "vivarium.taskPod" (list . "prepare-release") }}
  {{- $zookeeper := list . "zookeeper" }}
  - { name: ZOOKEEPER_HOST, value: "{{ include "vivarium.name" $zookeeper }}-{ordinal}.{{ include "vivarium.domain" $zookeeper }}" }
  - { name: ZOOKEEPER_PORTS, value: "2888:3888:participant{{ if not (include "vivarium.tlsSecret" .) }};2181{{ end }}" }
{{- end }}

{{- define "vivarium.rebalance.pod" -}}
{{ include "vivarium.taskPod" (list . "finish-resize") }}
{{- end }}

{{- define "vivarium.provision.pod" -}}
{{ include "vivarium.taskPod" (list . "provision") }}
  - { name: PROVISION_FILE, value: /etc/vivarium/provision.json }
  - { name: ALLOW_EVERYONE, value: {{ get .Values.broker.config "allow.everyone.if.no.acl.found" | quote }} }
  {{- range $index, $user := .Values.sasl.users }}
  - name: PASSWORD_{{ $index }}
    valueFrom: { secretKeyRef: { name: {{ quote $user.secretName }}, key: {{ $user.secretKey | default "password" | quote }} } }
  {{- end }}
volumeMounts: [{ name: declaration, mountPath: /etc/vivarium }]
volumes: [{ name: declaration, configMap: { name: {{ include "vivarium.name" (list . "provision") }} } }]
{{- end }}

{{- define "vivarium.declaration" -}}
{{- $users := list }}
{{- range $index, $user := .Values.sasl.users }}
  {{- $users = append $users (dict "name" $user.name "passwordVariable" (printf "PASSWORD_%d" $index)) }}
{{- end }}
{{- $topics := deepCopy (.Values.topics | default list) }}
{{- range $topic := $topics }}
  {{- range $key, $value := $topic.config }}
    {{- $_ := set $topic.config $key (include "vivarium.settingText" (list $key $value)) }}
  {{- end }}
{{- end }}
{{- $declaration := dict "topics" $topics "users" $users }}
{{- range $key, $entries := pick .Values "acls" "quotas" }}
  {{- if $entries }}{{ $_ := set $declaration $key $entries }}{{ end }}
{{- end }}
{{- toJson $declaration }}
{{- end }}

{{- /* The upgrade of a release that only watches a cluster has no work for the Job, unless a Secret is missing. */}}
{{- $lacksSecret := and (include "vivarium.generatedSecrets" .) (not (lookup "v1" "Secret" .Release.Namespace (include "vivarium.name" (list . "monitoring")))) }}
{{- if or .Release.IsInstall (include "vivarium.hasServers" .) $lacksSecret }}
---
{{ include "vivarium.hook" (list . "resize" "pre-install,pre-upgrade,pre-rollback" 0) }}
{{- end }}
{{- if include "vivarium.hasBrokers" . }}
{{- if .Values.broker.rebalanceOnScaleUp }}
---
{{ include "vivarium.hook" (list . "rebalance" "post-upgrade,post-rollback" 0) }}
{{- end }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "vivarium.metadata" (list . "provision") | nindent 2 }}
  annotations: { vivarium/revision: {{ include "vivarium.revision" . | quote }} }
data:
  provision.json: {{ include "vivarium.declaration" . | quote }}
{{- /* This Job runs last, because new topics would give replicas to the empty brokers that the rebalance Job looks for. */}}
---
{{ include "vivarium.hook" (list . "provision" "post-install,post-upgrade" 2) }}
{{- end }}
