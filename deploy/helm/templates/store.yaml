{{/*
Without brokers, the monitor keeps its logs, metrics and alerts in a single node of its own, as `vivarium watch` does. That
node does not use the ensemble, so it keeps working while the ensemble is down.
*/}}
{{- define "vivarium.store.settings" -}}
process.roles: broker,controller
node.id: 0
controller.listener.names: CONTROLLER
listener.security.protocol.map: INTERNAL:{{ include "vivarium.protocol" . }},CONTROLLER:PLAINTEXT
inter.broker.listener.name: INTERNAL
auto.create.topics.enable: false
offsets.topic.replication.factor: 1
offsets.topic.num.partitions: 1
{{- if include "vivarium.tlsSecret" . }}
{{ include "vivarium.kafkaStores" "" }}
ssl.client.auth: required
{{- end }}
{{- end }}

{{- define "vivarium.store.address" -}}
{{ include "vivarium.eachPod" (list . "store" 1 "<host>:9092") }}
{{- end }}

{{- define "vivarium.store.pod" -}}
container:
  args: [broker]
  ports: [{ name: kafka, containerPort: 9092 }]
  {{- include "vivarium.serverProbes" . | nindent 2 }}
env:
  - { name: KAFKA_LISTENERS, value: "INTERNAL://:9092" }
  - { name: KAFKA_ADVERTISED_LISTENERS, value: "INTERNAL://{{ include "vivarium.store.address" . }}" }
  {{- include "vivarium.settingsAsEnv" (list "KAFKA_" (include "vivarium.store.settings" . | fromYaml)) | nindent 2 }}
volumeMounts: [{ name: data, mountPath: /var/lib/vivarium }]
{{- end }}

{{- if include "vivarium.hasStore" . }}
{{- $_ := required "broker.replicas=0 needs the value store. Fix: install ZooKeeper alone as a new release" .Values.store }}
{{- $store := list . "store" }}
apiVersion: v1
kind: Service
metadata: {{- include "vivarium.metadata" $store | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: {{ include "vivarium.name" $store }} }
  ports: [{ name: kafka, port: 9092 }]
---
{{ include "vivarium.statefulSet" $store }}
{{- end }}
