{{- if .Values.metrics.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- $metadata := include "vivarium.metadata" (list . "metrics") | fromYaml }}
  {{- mergeOverwrite $metadata (dict "labels" .Values.metrics.podMonitor.labels) | toYaml | nindent 2 }}
spec:
  jobLabel: app
  selector:
    matchExpressions:
      - key: app
        operator: In
        values: [{{ include "vivarium.name" (list . "zookeeper") }}, {{ include "vivarium.name" (list . "broker") }}]
  podMetricsEndpoints:
    - { port: http, path: /metrics, interval: {{ .Values.metrics.podMonitor.interval }} }
{{- end }}
