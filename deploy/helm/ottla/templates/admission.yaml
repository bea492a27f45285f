{{- $name := include "ottla.name" . }}
{{- if and .Values.scaling.admissionPolicy (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ $name }}.{{ .Release.Namespace }}
  labels: {{ include "ottla.labels" (list . $name) }}
spec:
  # Refuses to remove a broker's pod until the broker has been drained. Stopping all pods is allowed.
  matchConstraints:
    namespaceSelector:
      matchLabels: { kubernetes.io/metadata.name: {{ quote .Release.Namespace }} }
    resourceRules:
      - apiGroups: [apps]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [statefulsets, statefulsets/scale]
        resourceNames: [{{ $name }}]
  variables:
    # A Scale omits 0, and has neither a generation nor annotations.
    - { name: before, expression: "oldObject.?spec.?replicas.orValue(0)" }
    - { name: after, expression: "object.?spec.?replicas.orValue(0)" }
    - { name: drained, expression: "string(variables.after) + '@' + string(oldObject.metadata.?generation.orValue(0))" }
  validations:
    - expression: >-
        variables.after >= variables.before || variables.after == 0 ||
        oldObject.metadata.?annotations[?'ottla.io/drained'].orValue('') == variables.drained
      messageExpression: >-
        'lowering replicas from ' + string(variables.before) + ' to ' + string(variables.after) +
        ' would remove a broker that may hold replicas. ' + (has(oldObject.metadata.generation)
        ? 'Keep replicas at ' + string(variables.before) + ', or run: ottla cluster decommission --id ' +
        string(variables.before) + ' --execute, then: kubectl annotate --overwrite statefulset {{ $name }} ottla.io/drained=' +
        variables.drained : 'Use helm upgrade or kubectl apply instead of kubectl scale')
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ $name }}.{{ .Release.Namespace }}
  labels: {{ include "ottla.labels" (list . $name) }}
spec:
  policyName: {{ $name }}.{{ .Release.Namespace }}
  validationActions: [Deny]
{{- end }}
