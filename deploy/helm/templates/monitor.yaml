{{/* The variables that the monitor and the dashboard share. Arguments: root, component. */}}
{{- define "vivarium.watcherEnv" -}}
{{- $root := first . -}}
{{ include "vivarium.clientEnv" $root }}
{{ include "vivarium.monitorSecretEnv" $root }}
{{- with include "vivarium.prefix" $root }}
- { name: CLUSTER_NAME, value: {{ trimSuffix "-" . | quote }} }
{{- end }}
{{- if include "vivarium.hasRegistry" $root }}
{{- $host := include (include "vivarium.registry.hasTls" $root | empty | ternary "vivarium.name" "vivarium.domain") (list $root "registry") }}
{{- /* The monitor needs no login to see that the registry responds. */}}
{{- if and (include "vivarium.registry.asksForLogin" $root) (eq (last .) "dashboard") }}{{ $host = print "admin:{password}@" $host }}{{ end }}
- { name: SCHEMA_REGISTRY, value: "{{ include "vivarium.registry.scheme" $root }}://{{ $host }}:8081" }
{{- else if $root.Values.existingCluster.schemaRegistry }}
- { name: SCHEMA_REGISTRY, value: {{ include "vivarium.literal" $root.Values.existingCluster.schemaRegistry | quote }} }
{{- end }}
{{- with $root.Values.dashboard.url }}
- { name: DASHBOARD_URL, value: {{ include "vivarium.literal" . | quote }} }
{{- end }}
{{- end }}

{{- define "vivarium.monitor.pod" -}}
container:
  args: [monitor]
  ports: [{ name: status, containerPort: 9080 }]
  readinessProbe: { httpGet: { path: /ready, port: 9080 }, periodSeconds: 5, timeoutSeconds: 5 }
  livenessProbe: { httpGet: { path: /health, port: 9080 }, initialDelaySeconds: 120, timeoutSeconds: 10, failureThreshold: 6 }
env:
  {{- include "vivarium.watcherEnv" (list . "monitor") | nindent 2 }}
  {{- if include "vivarium.hasServers" . }}
  - name: ZOOKEEPER_LOGS
    value: {{ include "vivarium.eachPod" (list . "zookeeper" .Values.zookeeper.replicas "<host>:9181") }}
  {{- end }}
  {{- if include "vivarium.hasBrokers" . }}
  # The monitor discovers brokers when they register. The first brokers are also named, so that it gets their logs if they never do.
  - name: BROKER_LOGS
    value: {{ include "vivarium.eachPod" (list . "broker" (min 3 .Values.broker.replicas) "<ordinal>=<host>:9181") }},*={host}:9181
  - { name: BROKER_METRICS, value: "*=http://{host}:8080/metrics" }
  {{- end }}
  {{- if eq (int .Values.monitor.replicas) 2 }}
  - name: MONITOR_PAIR
    value: {{ include "vivarium.eachPod" (list . "monitor" 2 "<host>:9183") }}
  {{- end }}
  {{- if .Values.backup.enabled }}
  - { name: EXPECTS_BACKUPS, value: "true" }
  {{- end }}
  {{- with .Values.monitor.config }}
  - { name: CONFIG_EXTRA, value: {{ include "vivarium.literal" . | quote }} }
  {{- end }}
volumeMounts:
  # This volume holds the notifications that no receiver has accepted yet.
  - { name: data, mountPath: /var/lib/vivarium }
  - { name: alerts, mountPath: /etc/vivarium }
volumes:
  - name: alerts
    {{- if .Values.monitor.alertsSecret }}
    secret: { secretName: {{ quote .Values.monitor.alertsSecret }}, items: [{ key: alerts.json, path: alerts.json }] }
    {{- else }}
    configMap: { name: {{ include "vivarium.name" (list . "alerts") }} }
    {{- end }}
{{- end }}

{{- if .Values.monitor.enabled }}
{{- $monitor := list . "monitor" }}
apiVersion: v1
kind: Service
metadata: {{- include "vivarium.metadata" $monitor | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ include "vivarium.name" $monitor }} }
  ports: [{ name: pair, port: 9183 }]
---
apiVersion: v1
kind: Service
metadata: {{- include "vivarium.metadata" (append $monitor "monitor-status") | nindent 2 }}
spec:
  selector: { app: {{ include "vivarium.name" $monitor }} }
  sessionAffinity: ClientIP
  ports: [{ name: http, port: 9080 }]
---
{{ include "vivarium.disruptionBudget" $monitor }}
---
{{ include "vivarium.statefulSet" $monitor }}
{{- if not .Values.monitor.alertsSecret }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "vivarium.metadata" (append $monitor "alerts") | nindent 2 }}
data:
  alerts.json: | {{- toPrettyJson .Values.monitor.alerts | nindent 4 }}
{{- end }}
{{- end }}
