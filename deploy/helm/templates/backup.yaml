{{- define "vivarium.backup.pod" -}}
{{- $backup := .Values.backup }}
spec: { restartPolicy: Never }
container:
  args:
    - task
    - run
    - backup
    - {{ include "vivarium.literal" ($backup.destination | default "/backups/vivarium") | quote }}
    - --zookeeper={{ include "vivarium.zookeeperConnect" . }}
    {{- with $backup.keepWithin }}
    - --keep-within={{ . }}
    {{- end }}
    {{- range $backup.extraArgs }}
    - {{ quote . }}
    {{- end }}
env: {{- include "vivarium.clientEnv" . | nindent 2 }}
{{- with $backup.existingClaim }}
volumeMounts: [{ name: backups, mountPath: /backups }]
volumes: [{ name: backups, persistentVolumeClaim: { claimName: {{ quote . }} } }]
{{- end }}
{{- end }}

{{- if .Values.backup.enabled }}
apiVersion: batch/v1
kind: CronJob
metadata: {{- include "vivarium.metadata" (list . "backup") | nindent 2 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A retry resumes the interrupted backup.
      backoffLimit: 3
      template: {{- include "vivarium.pod" (list . "backup" .Values.backup) | nindent 8 }}
{{- end }}
