{{- /*
Refuses installations and upgrades that would lose the data in the namespace, or stop halfway. This file renders no resource.
`lookup` finds nothing under `helm template`, so the first Job repeats these checks (tasks/unsafe-changes.ts).
*/}}
{{- $namespace := .Release.Namespace }}
{{- $hasServers := include "vivarium.hasServers" . }}
{{- $zookeeper := include "vivarium.name" (list . "zookeeper") }}
{{- $broker := include "vivarium.name" (list . "broker") }}
{{- $ensembleSize := int .Values.zookeeper.replicas }}
{{- $brokerCount := int .Values.broker.replicas }}

{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items }}
  {{- $annotations := .metadata.annotations | default dict }}
  {{- if and (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) (eq (get $annotations "vivarium/chart") $.Chart.Name) }}
    {{- if regexMatch "^vivarium-0[.][1-3][.]" (get .metadata.labels "helm.sh/chart") }}
      {{- fail "This chart cannot upgrade a release of a chart before 0.4, whose Secrets could be pruned. Fix: upgrade to chart 0.6 first" }}
    {{- end }}
    {{- $component := get .metadata.labels "app.kubernetes.io/component" }}
    {{- if ne .metadata.name (include "vivarium.name" (list $ $component)) }}
      {{- fail (printf "This upgrade would rename %s, and start servers on empty volumes. Fix: keep plainNames and fullnameOverride as they were" .metadata.name) }}
    {{- end }}
    {{- if and (not $hasServers) (ne $component "monitor") }}
      {{- fail (printf "existingCluster would remove the servers of %s. Fix: install it as another release" .metadata.name) }}
    {{- end }}
    {{- $protocol := get $annotations "vivarium/protocol" }}
    {{- if ne $protocol (include "vivarium.protocol" $) }}
      {{- fail (printf "The servers use %s, and a rolling update to %s would cut them off from each other. Fix: keep the values tls and sasl, or run helm uninstall and install again; the volumes keep the data" $protocol (include "vivarium.protocol" $)) }}
    {{- end }}
    {{- $storage := get $annotations "vivarium/storage" }}
    {{- if ne $storage (toJson (get $.Values $component).storage) }}
      {{- fail (printf "%s.storage was %s, and Kubernetes cannot change the volumes of a StatefulSet. Fix: keep the value; or expand the claims, run kubectl delete statefulset %s --cascade=orphan, and upgrade again" $component $storage .metadata.name) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- if $hasServers }}
  {{- $claims := list }}
  {{- $zookeeperClaims := 0 }}
  {{- $brokerClaims := 0 }}
  {{- range (lookup "v1" "PersistentVolumeClaim" $namespace "").items }}
    {{- $claims = append $claims .metadata.name }}
    {{- if regexMatch (printf "^data-%s-[0-9]+$" $zookeeper) .metadata.name }}{{ $zookeeperClaims = add1 $zookeeperClaims }}{{ end }}
    {{- if regexMatch (printf "^data-%s-[0-9]+$" $broker) .metadata.name }}{{ $brokerClaims = add1 $brokerClaims }}{{ end }}
  {{- end }}

  {{- if and .Release.IsInstall (kindIs "invalid" .Values.plainNames) (has "data-zookeeper-0" $claims) }}
    {{- fail "This namespace has the volume claims of the plain manifests, and this release would start empty servers beside them. Fix: set plainNames=true to take that cluster over, as docs/guides/kubernetes.md describes, or plainNames=false for a separate cluster" }}
  {{- end }}

  {{- /*
  Empty servers that form a majority elect a leader without data, and a smaller ensemble may lack committed writes. The first Job
  resizes a running ensemble safely, but it cannot resize one of which only the volumes are left.
  */}}
  {{- if and (or $zookeeperClaims $brokerClaims) (not (lookup "apps/v1" "StatefulSet" $namespace $zookeeper)) }}
    {{- $state := lookup "v1" "ConfigMap" $namespace (include "vivarium.name" (list . "release-state")) }}
    {{- $hadSize := dig "data" "ensembleSize" "0" $state | int | default $zookeeperClaims | int }}
    {{- $isWhole := eq $hadSize $ensembleSize }}
    {{- range until $ensembleSize }}{{ $isWhole = and $isWhole (has (printf "data-%s-%d" $zookeeper .) $claims) }}{{ end }}
    {{- if not $isWhole }}
      {{- fail (printf "zookeeper.replicas is %d, but the existing cluster had %d servers, and has %d volume claims named data-%s-N. Empty or missing ZooKeeper servers could lose its metadata. Fix: keep the size of the ensemble until it runs again, and restore missing claims; for a new cluster, delete the old claims first" $ensembleSize $hadSize $zookeeperClaims $zookeeper) }}
    {{- end }}
  {{- end }}

  {{- /* A broker with a new password could not log in to the other brokers. */}}
  {{- $containers := lookup "apps/v1" "StatefulSet" $namespace $broker | dig "spec" "template" "spec" "containers" (list dict) }}
  {{- range (first $containers).env }}
    {{- $currentSecret := dig "valueFrom" "secretKeyRef" "name" "" . }}
    {{- $nextSecret := include "vivarium.adminSecret" $ }}
    {{- if and (eq .name "VIVARIUM_SASL_PASSWORD") $currentSecret (ne $currentSecret $nextSecret) }}
      {{- $password := lookup "v1" "Secret" $namespace $currentSecret | dig "data" "password" "" }}
      {{- if and $password (ne $password (lookup "v1" "Secret" $namespace $nextSecret | dig "data" "password" "")) }}
        {{- fail (printf "The brokers log in to each other with the password in the Secret %s, and the Secret %s does not have that password. Fix: keep sasl.existingSecret as it was, or copy the password" $currentSecret $nextSecret) }}
      {{- end }}
    {{- end }}
  {{- end }}

  {{- if or .Release.IsInstall (not .Values.broker.drainOnScaleDown) (eq $brokerCount 0) }}
    {{- $firstRemoved := printf "%s-%d" $broker $brokerCount }}
    {{- $isRunning := gt (include "vivarium.currentBrokers" . | int) $brokerCount }}
    {{- if or $isRunning (and .Release.IsInstall (has (print "data-" $firstRemoved) $claims)) }}
      {{- fail (printf "broker.replicas=%d would leave out %s without draining it. Fix: keep the number of brokers, and lower it in an upgrade with broker.drainOnScaleDown=true. If that broker was drained and removed before, delete its volume claim" $brokerCount $firstRemoved) }}
    {{- end }}
  {{- end }}
{{- end }}
