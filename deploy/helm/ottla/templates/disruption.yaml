{{- $name := include "ottla.name" . }}
{{- $budget := .Values.disruptionBudget }}
{{- if $budget.enabled }}
{{- range $pool := include "ottla.pools" . | fromJsonArray }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $pool.name }}
  labels: {{ include "ottla.labels" (list $ $pool.name) }}
spec:
  # A broker is ready once it votes and its replicas have caught up. Two unready brokers would lose the
  # quorum and, with min.insync.replicas=2, block producers.
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $pool.name }} }
{{- end }}
{{- if $budget.guard }}
{{- $guard := printf "%s-guard" $name }}
{{- $rule := dict "apiGroups" (list "policy") "resources" (list "poddisruptionbudgets/status") "resourceNames" (list $name) "verbs" (list "get" "patch") }}
{{- include "ottla.account" (list . $guard (list $rule) dict) }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $guard }}
  labels: {{ include "ottla.labels" (list . $guard) }}
spec:
  # A broker that falls behind stays ready. This pod then closes the disruption budget, for as long as an
  # eviction would take a partition below min.insync.replicas.
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $guard }} }
  template:
    metadata:
      labels: {{ include "ottla.labels" (list . $guard) }}
    spec:
      {{- include "ottla.pod" . | nindent 6 }}
      serviceAccountName: {{ $guard }}
      containers:
        - {{ include "ottla.task" (list . "guard" (dict "name" $name "strict" $budget.strict)) | indent 10 | trim }}
          {{- include "ottla.client" (list . "admin" "login") | nindent 10 }}
      {{- if .Values.security.enabled }}
      volumes: {{- include "ottla.loginVolume" (list . "login" "admin") | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
