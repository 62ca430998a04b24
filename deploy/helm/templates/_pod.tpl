{{/* The parts that all workloads share. */}}

{{/* A user's value as text for a variable. Helm would print large numbers with an exponent, and the kubelet would expand $(NAME). */}}
{{- define "vivarium.literal" -}}
{{ ternary . (toJson .) (kindIs "string" .) | replace "$" "$$" }}
{{- end }}

{{/*
The value of a setting as the user wrote it. Arguments: key, value. Helm reads `no` as false, the version 3.0 as 3, and every
number as a float, which rounds the largest 64-bit integer up.
*/}}
{{- define "vivarium.settingText" -}}
{{- $key := first . }}
{{- $value := last . }}
{{- if kindIs "string" $value }}{{ $value }}
{{- else if kindIs "slice" $value }}{{ join (eq $key "super.users" | ternary ";" ",") $value }}
{{- else if and (kindIs "bool" $value) (has $key (list "forceSync" "skipACL" "leaderServes")) }}{{ ternary "yes" "no" $value }}
{{- else if not (kindIs "float64" $value) }}{{ toJson $value }}
{{- else if eq $value 9223372036854775807.0 }}9223372036854775807
{{- else if ge $value 9007199254740992.0 }}{{ fail (printf "Helm would round the value of %s. Fix: put the number in quotes" $key) }}
{{- else if and (regexMatch "(protocol|format)\\.version$" $key) (eq $value (floor $value)) }}{{ printf "%.1f" $value }}
{{- else }}{{ toJson $value }}
{{- end }}
{{- end }}

{{/*
The value of a setting. The image writes it into a properties file, where a single backslash would begin an escape.
Arguments: key, value.
*/}}
{{- define "vivarium.settingValue" -}}
{{ include "vivarium.settingText" . | include "vivarium.literal" | replace "\\" "\\\\" }}
{{- end }}

{{/* The name of the image. global.imageRegistry replaces the registry in image.repository, if that names one. */}}
{{- define "vivarium.image" -}}
{{- $image := .Values.image }}
{{- $repository := $image.repository }}
{{- with (.Values.global).imageRegistry }}
  {{- $registry := print (trimSuffix "/" .) "/" }}
  {{- if not (hasPrefix $registry $repository) }}
    {{- $repository = print $registry (regexReplaceAll "^(localhost|[^/]*[.:][^/]*)/" $repository "") }}
  {{- end }}
{{- end }}
{{- $repository }}{{ if $image.digest }}@{{ $image.digest }}{{ else }}:{{ include "vivarium.literal" $image.tag }}{{ end }}
{{- end }}

{{/* Settings as variables of the image: log.dirs becomes KAFKA_LOG_DIRS. Arguments: prefix, settings. */}}
{{- define "vivarium.settingsAsEnv" -}}
{{- $prefix := first . }}
{{- range $key, $value := last . }}
- name: {{ $prefix }}{{ $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper }}
  value: {{ include "vivarium.settingValue" (list $key $value) | quote }}
{{- end }}
{{- end }}

{{/*
A pod template. Arguments: root, component, the component's values.
The template "vivarium.COMPONENT.pod" provides what is particular to the component: `container` (fields of the
container), and optionally `env`, `volumes`, `volumeMounts`, `annotations` and `spec` (fields of the pod).
*/}}
{{- define "vivarium.pod" -}}
{{- $root := first . }}
{{- $component := index . 1 }}
{{- $values := last . }}
{{- $name := include "vivarium.name" (list $root $component) }}
{{- $own := include (printf "vivarium.%s.pod" $component) $root | fromYaml }}
{{- with $own.Error }}{{ fail (printf "The pod of %s is not valid YAML: %s" $component .) }}{{ end }}
{{- $shared := include "vivarium.sharedByPods" (list $root $component) | fromYaml }}
{{- $image := $root.Values.image -}}
metadata:
  labels:
    {{- merge (include "vivarium.podLabels" (list $root $component) | fromYaml) ($values.podLabels | default dict) | toYaml | nindent 4 }}
  {{- with merge dict ($values.podAnnotations | default dict) ($own.annotations | default dict) }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- $defaults := dict "enableServiceLinks" false "automountServiceAccountToken" false }}
  {{- $chosen := pick $values "nodeSelector" "tolerations" "priorityClassName" "serviceAccountName" "terminationGracePeriodSeconds" "initContainers" }}
  {{- mergeOverwrite $defaults $chosen ($own.spec | default dict) | toYaml | nindent 2 }}
  {{- include "vivarium.spreading" (list $name $values) | nindent 2 }}
  securityContext: {{- toYaml $root.Values.podSecurityContext | nindent 4 }}
  {{- $pullSecrets := $image.pullSecrets | default list }}
  {{- range ($root.Values.global).imagePullSecrets }}
    {{- if kindIs "string" . }}{{ $pullSecrets = append $pullSecrets . }}{{ else }}{{ $pullSecrets = append $pullSecrets .name }}{{ end }}
  {{- end }}
  {{- with uniq $pullSecrets }}
  imagePullSecrets:
    {{- range . }}
    - name: {{ quote . }}
    {{- end }}
  {{- end }}
  containers:
    - name: {{ $component }}
      image: {{ include "vivarium.image" $root | quote }}
      imagePullPolicy: {{ $image.pullPolicy }}
      {{- toYaml $own.container | nindent 6 }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext: {{- toYaml $root.Values.containerSecurityContext | nindent 8 }}
      resources: {{- toYaml $values.resources | nindent 8 }}
      {{- /* A variable in extraEnv replaces the chart's variable, because server-side apply rejects duplicates. */}}
      {{- $replaced := list }}
      {{- range $values.extraEnv }}{{ $replaced = append $replaced .name }}{{ end }}
      {{- $env := list }}
      {{- range concat $shared.env $own.env }}
        {{- if not (has .name $replaced) }}{{ $env = append $env . }}{{ end }}
      {{- end }}
      {{- range $values.extraEnv }}
        {{- $variable := deepCopy . }}
        {{- if not (kindIs "invalid" .value) }}{{ $_ := set $variable "value" (include "vivarium.settingText" (list .name .value)) }}{{ end }}
        {{- $env = append $env $variable }}
      {{- end }}
      env: {{- $env | toYaml | nindent 8 }}
      {{- with $values.extraEnvFrom }}
      envFrom: {{- toYaml . | nindent 8 }}
      {{- end }}
      volumeMounts:
        {{- concat ($own.volumeMounts | default list) $shared.volumeMounts ($values.extraVolumeMounts | default list) | toYaml | nindent 8 }}
  volumes: {{- concat ($own.volumes | default list) $shared.volumes ($values.extraVolumes | default list) | toYaml | nindent 4 }}
{{- end }}

{{/* The variables and volumes of every pod. Arguments: root, component. */}}
{{- define "vivarium.sharedByPods" -}}
{{- $root := first . }}
{{- $tlsSecret := include "vivarium.tlsSecret" $root }}
{{- $clientSecret := $root.Values.existingCluster.clientSecret }}
{{- /* The resize Job runs before the upgrade that may create these Secrets. Argo CD even runs it before the installation. */}}
{{- $optional := eq (last .) "resize" | ternary ", optional: true" "" }}
{{- /* The other Jobs wait for the certificate only if they have work to do. */}}
{{- $optionalTls := has (last .) (list "resize" "rebalance" "provision") | ternary ", optional: true" "" }}
env:
  - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
  {{- if $tlsSecret }}
  - { name: VIVARIUM_TLS_SECRET, value: /etc/vivarium-tls }
  - { name: VIVARIUM_TLS_KEYSTORE, value: /run/vivarium/keystore.pem }
  {{- end }}
  {{- if and $root.Values.sasl.enabled (ne (last .) "zookeeper") }}
  - name: VIVARIUM_SASL_PASSWORD
    valueFrom: { secretKeyRef: { name: {{ include "vivarium.adminSecret" $root | quote }}, key: password{{ $optional }} } }
  {{- end }}
volumeMounts:
  - { name: tmp, mountPath: /tmp }
  {{- if $tlsSecret }}
  - { name: tls, mountPath: /etc/vivarium-tls, readOnly: true }
  - { name: keystore, mountPath: /run/vivarium }
  {{- end }}
  {{- if $clientSecret }}
  - { name: client, mountPath: /etc/vivarium-client, readOnly: true }
  {{- end }}
volumes:
  - { name: tmp, emptyDir: {} }
  {{- if $tlsSecret }}
  - { name: tls, secret: { secretName: {{ quote $tlsSecret }}{{ $optionalTls }} } }
  - { name: keystore, emptyDir: { medium: Memory } }
  {{- end }}
  {{- if $clientSecret }}
  - { name: client, secret: { secretName: {{ quote $clientSecret }}{{ $optional }} } }
  {{- end }}
{{- end }}

{{/* Spreads the replicas of a component over nodes and zones, unless its values say how. Arguments: name, the component's values. */}}
{{- define "vivarium.spreading" -}}
{{- $values := last . }}
{{- $selector := dict "matchLabels" (dict "app" (first .)) }}
{{- $affinity := deepCopy ($values.affinity | default dict) }}
{{- if and $values.replicas (not (hasKey $affinity "podAntiAffinity")) }}
  {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
  {{- $rule := dict "preferredDuringSchedulingIgnoredDuringExecution" (list (dict "weight" 100 "podAffinityTerm" $term)) }}
  {{- if eq ($values.antiAffinity | default "preferred") "required" }}
    {{- $rule = dict "requiredDuringSchedulingIgnoredDuringExecution" (list $term) }}
  {{- end }}
  {{- $_ := set $affinity "podAntiAffinity" $rule }}
{{- end -}}
affinity: {{- toYaml $affinity | nindent 2 }}
{{- if hasKey $values "topologySpreadConstraints" }}
topologySpreadConstraints: {{- toYaml $values.topologySpreadConstraints | nindent 2 }}
{{- else if $values.replicas }}
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
    labelSelector: {{- toYaml $selector | nindent 6 }}
{{- end }}
{{- end }}

{{/* The probes of a ZooKeeper server or a broker. /health responds while a server still loads its data. */}}
{{- define "vivarium.serverProbes" -}}
readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 5, timeoutSeconds: 5 }
livenessProbe: { httpGet: { path: /health, port: 8080 }, initialDelaySeconds: 60, periodSeconds: 10, timeoutSeconds: 10, failureThreshold: 6 }
{{- end }}

{{- define "vivarium.scrapeAnnotations" -}}
{{- if .Values.metrics.annotations -}}
annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080", prometheus.io/path: /metrics }
{{- end }}
{{- end }}

{{/* The spec of a volume claim. Argument: the component's `storage`. */}}
{{- define "vivarium.claim" -}}
accessModes: [ReadWriteOnce]
resources: { requests: { storage: {{ .size }} } }
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The annotations of every workload, which change-guard.yaml compares with those of the next change. */}}
{{- define "vivarium.guardedAnnotations" -}}
vivarium/release: {{ .Release.Name }}/{{ .Chart.Name }}
vivarium/protocol: {{ include "vivarium.protocol" . }}
vivarium/ensemble-size: {{ include "vivarium.ensembleSize" . | quote }}
vivarium/has-brokers: {{ include "vivarium.hasBrokers" . | default "false" | quote }}
vivarium/admin-secret: {{ include "vivarium.adminSecret" . | quote }}
{{- end }}

{{/* A StatefulSet. Arguments: root, component. check-cluster.yaml compares the annotations with the values of the next upgrade. */}}
{{- define "vivarium.statefulSet" -}}
{{- $root := first . }}
{{- $values := get $root.Values (last .) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "vivarium.metadata" . | nindent 2 }}
  annotations:
    vivarium/chart: {{ $root.Chart.Name }}
    {{- include "vivarium.guardedAnnotations" $root | nindent 4 }}
    vivarium/storage: {{ toJson $values.storage | quote }}
spec:
  serviceName: {{ include "vivarium.name" . }}
  replicas: {{ $values.replicas | default 1 }}
  # A pod that cannot start must not keep the other pods from starting.
  podManagementPolicy: Parallel
  # With an explicit partition, a pod that is deleted during an update always gets the new version.
  updateStrategy: { type: RollingUpdate, rollingUpdate: { partition: 0 } }
  selector: { matchLabels: { app: {{ include "vivarium.name" . }} } }
  template: {{- include "vivarium.pod" (append . $values) | nindent 4 }}
  volumeClaimTemplates:
    {{- /* The API server adds the version and the kind. Without them, Argo CD's server-side apply stays out of sync. */}}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec: {{- include "vivarium.claim" $values.storage | nindent 8 }}
{{- end }}

{{/* A disruption budget. Arguments: root, component. */}}
{{- define "vivarium.disruptionBudget" -}}
# Draining nodes evicts one of these pods at a time. Disruption budgets do not apply to updates.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "vivarium.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: {{ include "vivarium.name" . }} } }
{{- end }}
