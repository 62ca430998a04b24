{{/* The pod that runs `vivarium backup` or `vivarium restore`. Arguments: root, the command, its further options. */}}
{{- define "vivarium.backupCommand" -}}
{{- $root := first . }}
{{- $backup := $root.Values.backup }}
spec: { restartPolicy: Never }
container:
  args:
    - task
    - run
    - {{ index . 1 }}
    - {{ print "--backup=" ($backup.destination | default (print "/backups/" $backup.directory)) | include "vivarium.literal" | quote }}
    - --zookeeper={{ include "vivarium.zookeeperConnect" $root }}
    {{- range last . }}
    - {{ quote . }}
    {{- end }}
env: {{- include "vivarium.clientEnv" $root | nindent 2 }}
{{- with $backup.existingClaim }}
volumeMounts: [{ name: backups, mountPath: /backups }]
volumes: [{ name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }]
{{- end }}
{{- end }}

{{- define "vivarium.backup.pod" -}}
{{- $options := .Values.backup.extraArgs | default list }}
{{- with .Values.backup.keepWithin }}{{ $options = prepend $options (print "--keep-within=" .) }}{{ end }}
{{- include "vivarium.backupCommand" (list . "backup" $options) }}
{{- end }}

{{- define "vivarium.restore.pod" -}}
{{- include "vivarium.backupCommand" (list . "restore" .Values.backup.restore.extraArgs) }}
{{- end }}

{{- if .Values.backup.enabled }}
---
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "vivarium.metadata" (list . "backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  {{- with .Values.backup.timeZone }}
  timeZone: {{ quote . }}
  {{- end }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A retry resumes the interrupted backup.
      backoffLimit: 3
      # A Job whose pod cannot start would otherwise never fail, and would block all later backups.
      activeDeadlineSeconds: {{ int .Values.backup.activeDeadlineSeconds }}
      template: {{- include "vivarium.pod" (list . "backup" .Values.backup) | nindent 8 }}
{{- end }}
{{- if .Values.backup.restore.enabled }}
---
# This CronJob never runs by itself. It is the template for `kubectl create job --from`.
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "vivarium.metadata" (list . "restore") | nindent 2 }}
spec:
  suspend: true
  schedule: "@yearly"
  jobTemplate:
    spec:
      backoffLimit: 0
      template: {{- include "vivarium.pod" (list . "restore" .Values.backup) | nindent 8 }}
{{- end }}
