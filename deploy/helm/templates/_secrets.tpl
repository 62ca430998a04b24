{{/* The Secrets that the first Job creates with a random value, and the key of each. Like the data, they outlive the release. */}}
{{- define "vivarium.generatedSecrets" -}}
{{- if and (include "vivarium.hasCredentials" .) (not .Values.monitor.existingSecret) }}
monitoring: secret
{{- end }}
{{- if and .Values.sasl.enabled (not .Values.sasl.existingSecret) }}
admin: password
{{- end }}
{{- end }}
