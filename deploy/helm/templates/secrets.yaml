{{/* A Secret with a random value, which upgrades keep. Like the data, it outlives the release. Arguments: root, name, key. */}}
{{- define "vivarium.generatedSecret" -}}
{{- $secret := slice . 0 2 }}
{{- $current := lookup "v1" "Secret" (first .).Release.Namespace (include "vivarium.name" $secret) -}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "vivarium.metadata" $secret | nindent 2 }}
  annotations: { helm.sh/resource-policy: keep }
data:
  {{ last . }}: {{ $current | dig "data" (last .) (randAlphaNum 48 | b64enc) | quote }}
{{- end }}

{{- if and (include "vivarium.hasCredentials" .) (not .Values.monitor.existingSecret) }}
---
{{ include "vivarium.generatedSecret" (list . "monitoring" "secret") }}
{{- end }}
{{- if and .Values.sasl.enabled (not .Values.sasl.existingSecret) }}
---
{{ include "vivarium.generatedSecret" (list . "admin" "password") }}
{{- end }}
