{{- define "vivarium.registry.pod" -}}
{{- $settings := dict }}
{{- range $key, $value := include "vivarium.clientProperties" . | fromYaml }}
  {{- $_ := set $settings (print "kafkastore." $key) $value }}
{{- end }}
container:
  args: [registry]
  ports: [{ name: http, containerPort: 8081 }]
  readinessProbe: { httpGet: { path: /schemas/types, port: 8081 }, periodSeconds: 5, timeoutSeconds: 5 }
env:
  - { name: SCHEMA_REGISTRY_HOST_NAME, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
  - { name: SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS, value: {{ include "vivarium.bootstrapServers" . | quote }} }
  {{- include "vivarium.settingsAsEnv" (list "SCHEMA_REGISTRY_" (mergeOverwrite $settings .Values.registry.config)) | nindent 2 }}
# The schemas are in a topic. This volume holds only the settings that the image makes of the variables.
volumeMounts: [{ name: settings, mountPath: /var/lib/vivarium }]
volumes: [{ name: settings, emptyDir: {} }]
{{- end }}

{{- if and .Values.registry.enabled (include "vivarium.hasServers" .) }}
{{- $registry := list . "registry" }}
apiVersion: v1
kind: Service
metadata: {{- include "vivarium.metadata" $registry | nindent 2 }}
spec:
  selector: { app: {{ include "vivarium.name" $registry }} }
  ports: [{ name: http, port: 8081 }]
---
{{ include "vivarium.disruptionBudget" $registry }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "vivarium.metadata" $registry | nindent 2 }}
spec:
  replicas: {{ .Values.registry.replicas }}
  selector: { matchLabels: { app: {{ include "vivarium.name" $registry }} } }
  template: {{- include "vivarium.pod" (append $registry .Values.registry) | nindent 4 }}
{{- end }}
