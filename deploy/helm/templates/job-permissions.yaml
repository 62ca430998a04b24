{{- define "vivarium.jobs.serviceAccount" -}}
{{ .Values.jobs.serviceAccountName | default (include "vivarium.name" (list . "jobs")) }}
{{- end }}

{{/* These resources are hooks too, because the first Job runs before any other manifest is applied. Arguments: root, weight. */}}
{{- define "vivarium.jobs.permissionMetadata" -}}
{{ include "vivarium.metadata" (list (first .) "jobs") }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation
{{- end }}

{{- $prefix := include "vivarium.prefix" . }}
{{- if not .Values.jobs.serviceAccountName }}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "vivarium.jobs.permissionMetadata" (list . -2) | nindent 2 }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "vivarium.jobs.permissionMetadata" (list . -2) | nindent 2 }}
rules:
  # The Jobs compare the values with what is installed, and approve the change.
  - { apiGroups: [""], resources: [persistentvolumeclaims], verbs: [list] }
  - { apiGroups: [apps], resources: [statefulsets], verbs: [get, list] }
  - apiGroups: [apps]
    resources: [statefulsets, deployments]
    resourceNames:
      {{- range list "zookeeper" "broker" "monitor" "store" "registry" "dashboard" "mirror" }}
      - {{ $prefix }}{{ . }}
      {{- end }}
    verbs: [get, patch]
  # They keep the Secrets and the state of the release. Kubernetes cannot restrict `create` to names.
  - { apiGroups: [""], resources: [configmaps{{ if or (include "vivarium.hasServers" .) (include "vivarium.generatedSecrets" .) }}, secrets{{ end }}], verbs: [create] }
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ $prefix }}admin, {{ $prefix }}monitoring], verbs: [get] }
  - { apiGroups: [""], resources: [secrets], resourceNames: [{{ $prefix }}ensemble], verbs: [get, patch] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ $prefix }}release-state], verbs: [get, patch] }
  # They delete the Jobs of earlier revisions.
  - { apiGroups: [batch], resources: [jobs], verbs: [get, list, delete] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "vivarium.jobs.permissionMetadata" (list . -1) | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $prefix }}jobs }
subjects:
  - kind: ServiceAccount
    name: {{ include "vivarium.jobs.serviceAccount" . | quote }}
    namespace: {{ .Release.Namespace | quote }}
