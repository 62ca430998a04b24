{{- define "vivarium.zookeeper.settings" -}}
quorumListenOnAllIPs: true
{{- if include "vivarium.tlsSecret" . }}
secureClientPort: 2181
client.certReload: true
{{ include "vivarium.zookeeperStores" "ssl." }}
sslQuorum: true
sslQuorumReloadCertFiles: true
{{ include "vivarium.zookeeperStores" "ssl.quorum." }}
{{- end }}
{{- end }}

{{- define "vivarium.zookeeper.pod" -}}
{{- $member := "server.<myid>=<host>:2888:3888" }}
{{- if not (include "vivarium.tlsSecret" .) }}{{ $member = print $member ";2181" }}{{ end }}
{{ include "vivarium.scrapeAnnotations" . }}
container:
  args: [zookeeper]
  ports:
    - { name: client, containerPort: 2181 }
    - { name: http, containerPort: 8080 }
  {{- include "vivarium.serverProbes" . | nindent 2 }}
env:
  - name: ZOO_SERVERS
    value: {{ include "vivarium.eachPod" (list . "zookeeper" .Values.zookeeper.replicas $member) | replace "," " " }}
  - name: ZOO_CFG_EXTRA
    value: >-
      {{- range $key, $value := mergeOverwrite (include "vivarium.zookeeper.settings" . | fromYaml) .Values.zookeeper.config }}
      {{ $key }}={{ regexReplaceAll ", +" (include "vivarium.settingValue" (list $key $value)) "," }}
      {{- end }}
  {{- /* The first resize creates this Secret (packages/container/src/tasks/resize-ensemble.ts). */}}
  - name: VIVARIUM_ENSEMBLE
    valueFrom: { secretKeyRef: { name: {{ include "vivarium.name" (list . "ensemble") }}, key: record, optional: true } }
  {{- if .Values.monitor.enabled }}
  - { name: VIVARIUM_LOG_LISTEN, value: ":9181" }
  {{- include "vivarium.monitorSecretEnv" . | nindent 2 }}
  {{- end }}
volumeMounts: [{ name: data, mountPath: /var/lib/vivarium }]
{{- end }}

{{- if include "vivarium.hasServers" . }}
{{- $zookeeper := list . "zookeeper" }}
apiVersion: v1
kind: Service
metadata: {{- include "vivarium.metadata" $zookeeper | nindent 2 }}
spec:
  clusterIP: None
  # The members must find each other before any member is ready.
  publishNotReadyAddresses: true
  selector: { app: {{ include "vivarium.name" $zookeeper }} }
  ports:
    - { name: client, port: 2181 }
    - { name: http, port: 8080 }
---
{{ include "vivarium.disruptionBudget" $zookeeper }}
---
{{ include "vivarium.statefulSet" $zookeeper }}
{{- end }}
