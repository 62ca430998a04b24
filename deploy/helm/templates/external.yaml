{{- $external := .Values.external }}
{{- if $external.enabled }}
{{- range $id := until (int .Values.broker.replicas) }}
{{- $pod := include "vivarium.name" (list $ (printf "broker-%d" $id)) }}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "vivarium.metadata" (list $ "broker" (printf "broker-%d-external" $id)) | nindent 2 }}
  {{- with $external.annotations }}
  annotations: {{- toYaml . | replace "{pod}" $pod | nindent 4 }}
  {{- end }}
spec:
  type: {{ $external.type }}
  # A broker may lead partitions while it is still catching up on others, or shutting down.
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $pod }} }
  {{- with $external.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- with $external.loadBalancerClass }}
  loadBalancerClass: {{ quote . }}
  {{- end }}
  {{- with $external.externalTrafficPolicy }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  ports:
    - name: external
      port: 9094
      {{- if eq $external.type "NodePort" }}
      nodePort: {{ add $external.firstNodePort $id }}
      {{- end }}
{{- end }}
{{- end }}
