{{- /*
`kubectl apply` ignores hooks, so it does not wait for the Job that checks a change. This policy makes the API server refuse
the workloads instead. All workloads carry the compared annotations, so that none of them changes without the others. After a
refusal, kubectl prunes nothing.
*/}}
{{- if and .Values.updateGuard.enabled (include "vivarium.hasServers" .) }}
{{- $guard := list . "change-guard" }}
{{- $readLog := printf "kubectl logs --selector app=%s" (include "vivarium.name" (list . "resize")) }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "vivarium.clusterWideName" $guard }}
  labels: {{- include "vivarium.labels" $guard | nindent 4 }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules: [{ apiGroups: [apps], apiVersions: [v1], resources: [statefulsets, deployments], operations: [CREATE, UPDATE] }]
    namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: {{ .Release.Namespace | quote }} } }
  matchConditions:
    - name: belongs-to-the-release
      expression: object.metadata.?annotations[?'vivarium/release'].orValue('') == '{{ .Release.Name }}/{{ .Chart.Name }}'
  variables:
    - name: next
      expression: object.metadata.annotations
    - name: current
      expression: |-
        oldObject != null && oldObject.metadata.?annotations[?'vivarium/release'].hasValue() ? oldObject.metadata.annotations : variables.next
    - name: component
      expression: object.spec.template.metadata.labels['app.kubernetes.io/component']
  validations:
    - expression: |-
        oldObject == null || !oldObject.metadata.?labels[?'helm.sh/chart'].orValue('').matches('^vivarium-0[.][1-3][.]')
      message: "This chart cannot upgrade a release of a chart before 0.4, whose Secrets could be pruned. Fix: upgrade to chart 0.6 first"
    - expression: oldObject != null || object.metadata.name == '{{ include "vivarium.prefix" . }}' + variables.component
      message: >-
        This change would start servers on empty volumes. Fix: keep plainNames and fullnameOverride as they were.
        If a refused change of the names has left this policy behind, delete the policy
    - expression: variables.next['vivarium/ensemble-size'] != '0' || variables.current['vivarium/ensemble-size'] == '0'
      message: "existingCluster would remove the servers of this release. Fix: install it as another release"
    - expression: variables.current['vivarium/ensemble-size'] in ['0', string(variables.next['vivarium/ensemble-size'])]
      message: >-
        Empty or missing ZooKeeper servers could lose the metadata.
        Fix: apply again once the Job has resized the ensemble; see {{ $readLog }}
    - expression: variables.next['vivarium/protocol'] == variables.current['vivarium/protocol']
      message: "Updating the servers to another protocol would cut them off from each other. Fix: keep the values tls and sasl"
    - expression: variables.next['vivarium/has-brokers'] == 'true' || variables.current['vivarium/has-brokers'] != 'true'
      message: "This change would remove the last broker without draining it. Fix: keep broker.replicas"
    - expression: |-
        variables.component == 'zookeeper' || variables.next['vivarium/admin-secret'] in
          [string(variables.current['vivarium/admin-secret']), variables.current[?'vivarium/checked-secret'].orValue('')]
      message: >-
        The brokers log in to each other with a password, and would fail if the new Secret does not have that password.
        Fix: apply again once the Job has checked it; see {{ $readLog }}
    - expression: |-
        variables.component != 'broker' || oldObject == null || object.spec.replicas >= oldObject.spec.replicas ||
        variables.current[?'vivarium/drained'].orValue('') == string(oldObject.spec.replicas) + ' to ' + string(object.spec.replicas)
      message: >-
        This change would remove a broker without draining it.
        Fix: apply again once the Job has drained it; see {{ $readLog }}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "vivarium.clusterWideName" $guard }}
  labels: {{- include "vivarium.labels" $guard | nindent 4 }}
spec:
  policyName: {{ include "vivarium.clusterWideName" $guard }}
  validationActions: [Deny]
{{- end }}
